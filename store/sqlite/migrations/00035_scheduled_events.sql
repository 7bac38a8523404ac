-- Scheduled and canceled events.

-- +goose Up
ALTER TABLE events ADD COLUMN deliver_at INTEGER NOT NULL DEFAULT 0;
ALTER TABLE events ADD COLUMN canceled_at INTEGER NOT NULL DEFAULT 0;
ALTER TABLE outbox ADD COLUMN deliver_at INTEGER NOT NULL DEFAULT 0;

-- +goose Down
ALTER TABLE outbox DROP COLUMN deliver_at;
ALTER TABLE events DROP COLUMN canceled_at;
ALTER TABLE events DROP COLUMN deliver_at;
