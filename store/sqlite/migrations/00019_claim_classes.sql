-- First attempts are claimed separately from retries and replays.

-- +goose Up
ALTER TABLE pending ADD COLUMN replayed INTEGER NOT NULL DEFAULT 0;
CREATE INDEX pending_first ON pending (endpoint_key, due) WHERE owner IS NULL AND attempt = 0 AND replayed = 0;
CREATE INDEX pending_retry ON pending (endpoint_key, due) WHERE owner IS NULL AND (attempt > 0 OR replayed > 0);

-- +goose Down
DROP INDEX pending_retry;
DROP INDEX pending_first;
ALTER TABLE pending DROP COLUMN replayed;
