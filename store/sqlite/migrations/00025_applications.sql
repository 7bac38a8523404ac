-- Uids, and the secrets of the svix profile.

-- +goose Up
ALTER TABLE tenants ADD COLUMN uid TEXT NOT NULL DEFAULT '';
ALTER TABLE tenants ADD COLUMN throttle_rate INTEGER NOT NULL DEFAULT 0;
ALTER TABLE tenants ADD COLUMN updated_at INTEGER NOT NULL DEFAULT 0;
ALTER TABLE endpoints ADD COLUMN uid TEXT NOT NULL DEFAULT '';
ALTER TABLE endpoint_secrets ADD COLUMN readable INTEGER NOT NULL DEFAULT 0;
ALTER TABLE endpoint_secrets ADD COLUMN retired TEXT NOT NULL DEFAULT '';
CREATE UNIQUE INDEX tenants_uid ON tenants (uid) WHERE uid <> '';
CREATE UNIQUE INDEX endpoints_uid ON endpoints (tenant, uid) WHERE uid <> '' AND deleted = 0;

-- +goose Down
DROP INDEX tenants_uid;
DROP INDEX endpoints_uid;
ALTER TABLE endpoint_secrets DROP COLUMN retired;
ALTER TABLE endpoint_secrets DROP COLUMN readable;
ALTER TABLE endpoints DROP COLUMN uid;
ALTER TABLE tenants DROP COLUMN updated_at;
ALTER TABLE tenants DROP COLUMN throttle_rate;
ALTER TABLE tenants DROP COLUMN uid;
