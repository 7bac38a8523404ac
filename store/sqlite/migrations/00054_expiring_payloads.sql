-- The messages that have a retention period of their own and still have their payload, by the
-- end of that period. No JSON function reads the period, because it would fail on a damaged row.

-- +goose Up
CREATE INDEX events_expiring ON events (
    max(occurred_at, deliver_at) + 3600000 * CAST(substr(message, instr(message, '"retention_hours":') + 18) AS INTEGER)
) WHERE message <> '' AND instr(message, '"retention_hours":') > 0 AND data IS NOT NULL;

-- +goose Down
DROP INDEX events_expiring;
