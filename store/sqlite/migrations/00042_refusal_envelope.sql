-- +goose Up
-- A refused message's identity, key and headers, which reprocessing needs. Empty unless it was kept whole.
ALTER TABLE source_refusals ADD COLUMN envelope BLOB NOT NULL DEFAULT x'';

-- +goose Down
ALTER TABLE source_refusals DROP COLUMN envelope;
