-- The IDs of the only endpoints that may get an event, separated by spaces. Empty means any subscriber.

-- +goose Up
ALTER TABLE events ADD COLUMN webhook_ids TEXT NOT NULL DEFAULT '';
ALTER TABLE outbox ADD COLUMN webhook_ids TEXT NOT NULL DEFAULT '';
CREATE INDEX endpoints_deleted_uid ON endpoints (tenant, uid, key) WHERE uid <> '' AND deleted = 1;

-- +goose Down
DROP INDEX endpoints_deleted_uid;
ALTER TABLE outbox DROP COLUMN webhook_ids;
ALTER TABLE events DROP COLUMN webhook_ids;
