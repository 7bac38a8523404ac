-- +goose Up
-- JSON: the fields of a message from the Svix API
ALTER TABLE events ADD COLUMN message text NOT NULL DEFAULT '';
-- hash of its idempotency key
ALTER TABLE events ADD COLUMN request_key text NOT NULL DEFAULT '';
-- number of the attempt that is a resend
ALTER TABLE pending ADD COLUMN manual_attempt integer NOT NULL DEFAULT 0;
-- number of the attempt that no retry follows
ALTER TABLE pending ADD COLUMN last_attempt integer NOT NULL DEFAULT 0;
-- JSON: the filter of a background task
ALTER TABLE replays ADD COLUMN task text NOT NULL DEFAULT '';

-- Unique keys of events other than their IDs: request_key, and the tenant and uid with a space between.
CREATE TABLE message_keys (id TEXT PRIMARY KEY, key INTEGER NOT NULL) WITHOUT ROWID;

-- +goose Down
DROP TABLE message_keys;
ALTER TABLE replays DROP COLUMN task;
ALTER TABLE pending DROP COLUMN last_attempt;
ALTER TABLE pending DROP COLUMN manual_attempt;
ALTER TABLE events DROP COLUMN request_key;
ALTER TABLE events DROP COLUMN message;
