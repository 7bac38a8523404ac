-- The number of an endpoint's deliveries that have expired, which outlasts their events.

-- +goose Up
ALTER TABLE endpoints ADD COLUMN expired_deliveries INTEGER NOT NULL DEFAULT 0;
ALTER TABLE endpoints ADD COLUMN last_expired_at INTEGER NOT NULL DEFAULT 0;

-- +goose Down
ALTER TABLE endpoints DROP COLUMN last_expired_at;
ALTER TABLE endpoints DROP COLUMN expired_deliveries;
