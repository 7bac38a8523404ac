-- An event without an owner belongs to its identity's sequence.

-- +goose Up
CREATE INDEX outbox_identity ON outbox (tenant, identity) WHERE owner = '' AND identity <> '';
-- The content hash from before long texts were cut; empty or zero if none were.
ALTER TABLE outbox ADD COLUMN hash BLOB NOT NULL DEFAULT x'';

-- +goose Down
ALTER TABLE outbox DROP COLUMN hash;
DROP INDEX outbox_identity;
