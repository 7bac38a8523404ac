-- +goose Up
-- Each tenant's daily counts. A day is the number of days since 1970 in UTC.
-- Today's rows are updated every few seconds, so their pages keep room for new versions.
CREATE TABLE surehook.usage_days (
    day bigint NOT NULL,
    tenant text NOT NULL,
    partner text NOT NULL,
    events bigint NOT NULL,
    bytes bigint NOT NULL,
    deliveries bigint NOT NULL,
    attempts bigint NOT NULL,
    PRIMARY KEY (day, tenant, partner)
) WITH (fillfactor = 80);
CREATE INDEX usage_tenant ON surehook.usage_days (tenant, day);
CREATE INDEX usage_partner ON surehook.usage_days (partner, day, tenant) WHERE partner <> '';

-- The last batch of counts that each process has added.
CREATE TABLE surehook.usage_writers (
    id text PRIMARY KEY,
    sequence bigint NOT NULL,
    seen_at bigint NOT NULL
);

-- The quota thresholds that have been reported.
CREATE TABLE surehook.quota_notices (
    day bigint NOT NULL,
    tenant text NOT NULL,
    quota text NOT NULL,
    quota_limit bigint NOT NULL,
    percent bigint NOT NULL,
    PRIMARY KEY (day, tenant, quota, quota_limit, percent)
);

-- +goose Down
DROP TABLE surehook.quota_notices;
DROP TABLE surehook.usage_writers;
DROP TABLE surehook.usage_days;
