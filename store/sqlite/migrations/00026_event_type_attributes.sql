-- An event type's flags, group and further schema versions, as JSON.

-- +goose Up
ALTER TABLE event_types ADD COLUMN attributes TEXT NOT NULL DEFAULT '';

-- +goose Down
ALTER TABLE event_types DROP COLUMN attributes;
