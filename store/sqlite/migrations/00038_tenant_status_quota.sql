-- +goose Up
-- A tenant's status, which is 'suspended' or empty, and its quota as a JSON object.
ALTER TABLE tenants ADD COLUMN status TEXT NOT NULL DEFAULT '';
ALTER TABLE tenants ADD COLUMN quota TEXT NOT NULL DEFAULT '';
CREATE INDEX tenants_suspended ON tenants (id) WHERE status = 'suspended';

-- +goose Down
DROP INDEX tenants_suspended;
ALTER TABLE tenants DROP COLUMN quota;
ALTER TABLE tenants DROP COLUMN status;
