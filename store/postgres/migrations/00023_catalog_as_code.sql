-- +goose Up
-- Set for an endpoint that `surehook apply` created, and may therefore prune.
ALTER TABLE surehook.endpoints ADD COLUMN managed boolean NOT NULL DEFAULT false;

-- A uid is unique in its scope: a tenant, a partner or the platform.
DROP INDEX surehook.endpoints_uid;
CREATE UNIQUE INDEX endpoints_uid ON surehook.endpoints (tenant, uid, partner) WHERE uid <> '' AND deleted = false;

-- +goose Down
DROP INDEX surehook.endpoints_uid;
CREATE UNIQUE INDEX endpoints_uid ON surehook.endpoints (tenant, uid) WHERE uid <> '' AND deleted = false;
ALTER TABLE surehook.endpoints DROP COLUMN managed;
