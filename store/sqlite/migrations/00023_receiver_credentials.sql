-- Receiver credentials as JSON. Each secret in it is encrypted.

-- +goose Up
ALTER TABLE endpoint_secrets ADD COLUMN credentials TEXT NOT NULL DEFAULT '';

-- +goose Down
ALTER TABLE endpoint_secrets DROP COLUMN credentials;
