-- Operational events: their subscribers, each endpoint's reported health, and rate limits.

-- +goose Up
ALTER TABLE surehook.endpoints ADD COLUMN reported_failing boolean NOT NULL DEFAULT false;
CREATE INDEX endpoints_operational ON surehook.endpoints (tenant, partner) WHERE event_types LIKE '%"surehook:%' AND deleted = false;

CREATE TABLE surehook.operational_windows (
    endpoint_key bigint NOT NULL,
    topic text NOT NULL,
    ends_at bigint NOT NULL DEFAULT 0,
    emitted integer NOT NULL DEFAULT 0,
    held text NOT NULL DEFAULT '', -- the newest event over the limit, as JSON
    PRIMARY KEY (endpoint_key, topic)
);

-- +goose StatementBegin
-- Add the operational types to those that enqueue refuses. The rest of it is unchanged.
DO $$ BEGIN
    EXECUTE replace(pg_get_functiondef('surehook.enqueue(text, json, text, text, text, text, text[], timestamptz, text)'::regprocedure),
        'WHEN type IN (', 'WHEN starts_with(type COLLATE "C", ''surehook:'') OR type IN (');
END $$;
-- +goose StatementEnd

-- +goose Down
DROP TABLE surehook.operational_windows;
DROP INDEX surehook.endpoints_operational;
ALTER TABLE surehook.endpoints DROP COLUMN reported_failing;
