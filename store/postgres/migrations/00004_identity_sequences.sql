-- An event without an owner belongs to its identity's sequence.

-- +goose Up
CREATE INDEX outbox_identity ON surehook.outbox (tenant, identity) WHERE owner = '' AND identity <> '';

-- +goose Down
DROP INDEX surehook.outbox_identity;
