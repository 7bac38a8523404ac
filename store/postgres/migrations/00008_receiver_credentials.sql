-- Receiver credentials as JSON. Each secret in it is encrypted.

-- +goose Up
ALTER TABLE surehook.endpoint_secrets ADD COLUMN credentials text NOT NULL DEFAULT '';

-- +goose Down
ALTER TABLE surehook.endpoint_secrets DROP COLUMN credentials;
