-- +goose Up
-- A replay that a partner's key started includes only that partner's events.
ALTER TABLE surehook.replays ADD COLUMN partner text NOT NULL DEFAULT '';

-- +goose Down
ALTER TABLE surehook.replays DROP COLUMN partner;
