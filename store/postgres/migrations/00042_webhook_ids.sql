-- The IDs of the only endpoints that may get an event, separated by spaces. Empty means any subscriber.

-- +goose Up
ALTER TABLE surehook.events ADD COLUMN webhook_ids text NOT NULL DEFAULT '';

-- +goose Down
ALTER TABLE surehook.events DROP COLUMN webhook_ids;
