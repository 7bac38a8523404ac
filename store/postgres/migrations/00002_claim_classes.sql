-- First attempts are claimed separately from retries and replays.

-- +goose Up
ALTER TABLE surehook.pending ADD COLUMN replayed integer NOT NULL DEFAULT 0;
CREATE INDEX pending_first ON surehook.pending (endpoint_key, due, event_key) WHERE owner IS NULL AND attempt = 0 AND replayed = 0;
CREATE INDEX pending_retry ON surehook.pending (endpoint_key, due, event_key) WHERE owner IS NULL AND (attempt > 0 OR replayed > 0);

-- +goose Down
DROP INDEX surehook.pending_retry;
DROP INDEX surehook.pending_first;
ALTER TABLE surehook.pending DROP COLUMN replayed;
