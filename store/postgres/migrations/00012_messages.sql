-- +goose Up
-- JSON: the fields of a message from the Svix API
ALTER TABLE surehook.events ADD COLUMN message text NOT NULL DEFAULT '';
-- hash of its idempotency key
ALTER TABLE surehook.events ADD COLUMN request_key text NOT NULL DEFAULT '';
-- number of the attempt that is a resend
ALTER TABLE surehook.pending ADD COLUMN manual_attempt integer NOT NULL DEFAULT 0;
-- number of the attempt that no retry follows
ALTER TABLE surehook.pending ADD COLUMN last_attempt integer NOT NULL DEFAULT 0;
-- JSON: the filter of a background task
ALTER TABLE surehook.replays ADD COLUMN task text NOT NULL DEFAULT '';

-- Unique keys of events other than their IDs: request_key, and the tenant and uid with a space between.
CREATE TABLE surehook.message_keys (id text COLLATE "C" PRIMARY KEY, key bigint NOT NULL);

-- +goose Down
DROP TABLE surehook.message_keys;
ALTER TABLE surehook.replays DROP COLUMN task;
ALTER TABLE surehook.pending DROP COLUMN last_attempt;
ALTER TABLE surehook.pending DROP COLUMN manual_attempt;
ALTER TABLE surehook.events DROP COLUMN request_key;
ALTER TABLE surehook.events DROP COLUMN message;
