-- Uids, and the secrets of the svix profile.

-- +goose Up
ALTER TABLE surehook.tenants ADD COLUMN uid text NOT NULL DEFAULT '';
ALTER TABLE surehook.tenants ADD COLUMN throttle_rate bigint NOT NULL DEFAULT 0;
ALTER TABLE surehook.tenants ADD COLUMN updated_at bigint NOT NULL DEFAULT 0;
ALTER TABLE surehook.endpoints ADD COLUMN uid text NOT NULL DEFAULT '';
ALTER TABLE surehook.endpoint_secrets ADD COLUMN readable boolean NOT NULL DEFAULT false;
ALTER TABLE surehook.endpoint_secrets ADD COLUMN retired text NOT NULL DEFAULT '';
CREATE UNIQUE INDEX tenants_uid ON surehook.tenants (uid) WHERE uid <> '';
CREATE UNIQUE INDEX endpoints_uid ON surehook.endpoints (tenant, uid) WHERE uid <> '' AND deleted = false;
CREATE INDEX tenants_id_order ON surehook.tenants (id COLLATE "C");

-- +goose Down
DROP INDEX surehook.tenants_uid;
DROP INDEX surehook.endpoints_uid;
DROP INDEX surehook.tenants_id_order;
ALTER TABLE surehook.endpoint_secrets DROP COLUMN retired;
ALTER TABLE surehook.endpoint_secrets DROP COLUMN readable;
ALTER TABLE surehook.endpoints DROP COLUMN uid;
ALTER TABLE surehook.tenants DROP COLUMN updated_at;
ALTER TABLE surehook.tenants DROP COLUMN throttle_rate;
ALTER TABLE surehook.tenants DROP COLUMN uid;
