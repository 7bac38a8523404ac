-- Operational events: their subscribers, each endpoint's reported health, and rate limits.

-- +goose Up
ALTER TABLE endpoints ADD COLUMN reported_failing INTEGER NOT NULL DEFAULT 0;
CREATE INDEX endpoints_operational ON endpoints (tenant, partner) WHERE event_types LIKE '%"surehook:%' AND deleted = 0;

CREATE TABLE operational_windows (
    endpoint_key INTEGER NOT NULL,
    topic TEXT NOT NULL,
    ends_at INTEGER NOT NULL DEFAULT 0,
    emitted INTEGER NOT NULL DEFAULT 0,
    held TEXT NOT NULL DEFAULT '', -- the newest event over the limit, as JSON
    PRIMARY KEY (endpoint_key, topic)
) STRICT, WITHOUT ROWID;

-- +goose Down
DROP TABLE operational_windows;
DROP INDEX endpoints_operational;
ALTER TABLE endpoints DROP COLUMN reported_failing;
