-- A node that delays the recording of successes confirms other nodes' flush requests.
-- erased_up_to is the highest key of an event that was erased or deleted on request.

-- +goose Up
ALTER TABLE surehook.nodes ADD COLUMN delays boolean NOT NULL DEFAULT false, ADD COLUMN flushed bigint NOT NULL DEFAULT 0;
INSERT INTO surehook.counters (name, value) VALUES ('erased_up_to', 0);

-- +goose Down
DELETE FROM surehook.counters WHERE name = 'erased_up_to';
ALTER TABLE surehook.nodes DROP COLUMN delays, DROP COLUMN flushed;
