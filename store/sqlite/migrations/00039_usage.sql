-- +goose Up
-- Each tenant's daily counts. A day is the number of days since 1970 in UTC.
CREATE TABLE usage_days (
    day INTEGER NOT NULL,
    tenant TEXT NOT NULL,
    partner TEXT NOT NULL,
    events INTEGER NOT NULL,
    bytes INTEGER NOT NULL,
    deliveries INTEGER NOT NULL,
    attempts INTEGER NOT NULL,
    PRIMARY KEY (day, tenant, partner)
) STRICT, WITHOUT ROWID;
CREATE INDEX usage_tenant ON usage_days (tenant, day);
CREATE INDEX usage_partner ON usage_days (partner, day, tenant) WHERE partner <> '';

-- The last batch of counts that each process has added.
CREATE TABLE usage_writers (
    id TEXT PRIMARY KEY,
    sequence INTEGER NOT NULL,
    seen_at INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

-- The quota thresholds that have been reported.
CREATE TABLE quota_notices (
    day INTEGER NOT NULL,
    tenant TEXT NOT NULL,
    quota TEXT NOT NULL,
    quota_limit INTEGER NOT NULL,
    percent INTEGER NOT NULL,
    PRIMARY KEY (day, tenant, quota, quota_limit, percent)
) STRICT, WITHOUT ROWID;

-- +goose Down
DROP TABLE quota_notices;
DROP TABLE usage_writers;
DROP TABLE usage_days;
