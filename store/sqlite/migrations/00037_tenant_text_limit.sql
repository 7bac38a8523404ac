-- +goose Up
-- A tenant's limit on text fields, as a JSON number. Empty means the server's limit.
ALTER TABLE tenants ADD COLUMN text_bytes TEXT NOT NULL DEFAULT '';

-- +goose Down
ALTER TABLE tenants DROP COLUMN text_bytes;
