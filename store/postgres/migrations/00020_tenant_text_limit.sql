-- +goose Up
-- A tenant's limit on text fields, as a JSON number. Empty means the server's limit.
ALTER TABLE surehook.tenants ADD COLUMN text_bytes text NOT NULL DEFAULT '';

-- +goose Down
ALTER TABLE surehook.tenants DROP COLUMN text_bytes;
