-- The time between first_failure_at and last_failure_at that does not count towards
-- disabling the endpoint, such as a pause or downtime.

-- +goose Up
ALTER TABLE endpoints ADD COLUMN excluded_failure_ms INTEGER NOT NULL DEFAULT 0;

-- +goose Down
ALTER TABLE endpoints DROP COLUMN excluded_failure_ms;
