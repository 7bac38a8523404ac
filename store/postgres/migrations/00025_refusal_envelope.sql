-- +goose Up
-- A refused message's identity, key and headers, which reprocessing needs. Empty unless it was kept whole.
ALTER TABLE surehook.source_refusals ADD COLUMN envelope bytea NOT NULL DEFAULT '';

-- +goose Down
ALTER TABLE surehook.source_refusals DROP COLUMN envelope;
