-- +goose Up
-- A tenant's status, which is 'suspended' or empty, and its quota as a JSON object.
ALTER TABLE surehook.tenants ADD COLUMN status text NOT NULL DEFAULT '', ADD COLUMN quota text NOT NULL DEFAULT '';

-- +goose Down
ALTER TABLE surehook.tenants DROP COLUMN quota, DROP COLUMN status;
