-- +goose Up
-- Finds changed event types without reading past their schemas.
CREATE INDEX event_types_updated ON event_types (name, updated_at);

-- Set for an endpoint that `surehook apply` created, and may therefore prune.
ALTER TABLE endpoints ADD COLUMN managed INTEGER NOT NULL DEFAULT 0;

-- A uid is unique in its scope: a tenant, a partner or the platform.
DROP INDEX endpoints_uid;
CREATE UNIQUE INDEX endpoints_uid ON endpoints (tenant, uid, partner) WHERE uid <> '' AND deleted = 0;

-- +goose Down
DROP INDEX endpoints_uid;
CREATE UNIQUE INDEX endpoints_uid ON endpoints (tenant, uid) WHERE uid <> '' AND deleted = 0;
ALTER TABLE endpoints DROP COLUMN managed;
DROP INDEX event_types_updated;
