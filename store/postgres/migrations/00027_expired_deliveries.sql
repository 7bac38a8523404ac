-- The number of an endpoint's deliveries that have expired, which outlasts their events.

-- +goose Up
ALTER TABLE surehook.endpoints ADD COLUMN expired_deliveries bigint NOT NULL DEFAULT 0,
    ADD COLUMN last_expired_at bigint NOT NULL DEFAULT 0;

-- +goose Down
ALTER TABLE surehook.endpoints DROP COLUMN last_expired_at, DROP COLUMN expired_deliveries;
