-- An event type's flags, group and further schema versions, as JSON.

-- +goose Up
ALTER TABLE surehook.event_types ADD COLUMN attributes text NOT NULL DEFAULT '';

-- +goose Down
ALTER TABLE surehook.event_types DROP COLUMN attributes;
