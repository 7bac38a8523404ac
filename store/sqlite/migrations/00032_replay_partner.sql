-- +goose Up
-- A replay that a partner's key started includes only that partner's events.
ALTER TABLE replays ADD COLUMN partner TEXT NOT NULL DEFAULT '';

-- +goose Down
ALTER TABLE replays DROP COLUMN partner;
