-- +goose Up
-- A period in which an endpoint was disabled. Every event that it skipped has a key above
-- after_key and up to last_key. See docs/adr/0040-recovery.md.
CREATE TABLE disabled_periods (
    endpoint_key INTEGER NOT NULL,
    version      INTEGER NOT NULL, -- of the endpoint at the start; negative if read from the audit log
    after_key    INTEGER NOT NULL,
    last_key     INTEGER NOT NULL DEFAULT 9223372036854775807, -- the default until the period ends
    started_at   INTEGER NOT NULL,
    ended_at     INTEGER NOT NULL DEFAULT 0,
    replay_id    TEXT NOT NULL DEFAULT '', -- the last job that set out to queue its events
    recovered_at INTEGER NOT NULL DEFAULT 0, -- when that job was done
    PRIMARY KEY (endpoint_key, version)
) WITHOUT ROWID;

-- The job queues no later event; 0: not set.
ALTER TABLE replays ADD COLUMN last_key INTEGER NOT NULL DEFAULT 0;
-- The caller gave no until.
ALTER TABLE replays ADD COLUMN until_implied INTEGER NOT NULL DEFAULT 0;

-- A new endpoint is inserted with version 0, and then updated.
-- +goose StatementBegin
CREATE TRIGGER record_disabled_period AFTER UPDATE OF enabled ON endpoints
WHEN OLD.enabled <> NEW.enabled OR OLD.deleted <> NEW.deleted OR OLD.version = 0
BEGIN
    DELETE FROM disabled_periods WHERE endpoint_key = NEW.key AND NEW.deleted;

    UPDATE disabled_periods SET ended_at = max(started_at, NEW.updated_at, 1), last_key = max(after_key,
        ifnull((SELECT max(key) FROM events), 0), ifnull((SELECT max(key) FROM dead_letters WHERE endpoint_key = NEW.key), 0))
    WHERE endpoint_key = NEW.key AND ended_at = 0 AND NEW.enabled;

    INSERT OR IGNORE INTO disabled_periods (endpoint_key, version, after_key, started_at)
    SELECT NEW.key, NEW.version,
        max(ifnull((SELECT max(key) FROM events), 0), ifnull((SELECT max(key) FROM attempts WHERE endpoint_key = NEW.key), 0)), NEW.updated_at
    WHERE NOT NEW.enabled AND NOT NEW.deleted;
END;
-- +goose StatementEnd

-- Earlier releases recorded disabled periods only in the audit log. One counter gives the
-- keys of its entries, of endpoints and of events, so those keys are exact positions.
WITH changes AS (
    SELECT key AS endpoint_key, key, created_at AS at, NULL AS enabled FROM endpoints WHERE deleted = 0
    UNION ALL
    SELECT e.key, a.key, a.at, a.action = 'webhook.enable' OR a.details LIKE '%"enabled":true%'
    FROM audit_log a JOIN endpoints e ON e.id = a.target AND e.deleted = 0
    WHERE a.action IN ('webhook.enable', 'webhook.disable') OR a.action = 'webhook.update' AND a.details LIKE '%"enabled":%'
), intervals AS (
    SELECT *, row_number() OVER w AS number, lead(key) OVER w AS next_key, lead(at) OVER w AS next_at, lead(enabled) OVER w AS next_enabled
    FROM changes WINDOW w AS (PARTITION BY endpoint_key ORDER BY key)
)
INSERT INTO disabled_periods (endpoint_key, version, after_key, last_key, started_at, ended_at)
SELECT i.endpoint_key, i.number - 1000000000, i.key, ifnull(i.next_key, 9223372036854775807), i.at, ifnull(max(i.at, i.next_at, 1), 0)
FROM intervals i JOIN endpoints e ON e.key = i.endpoint_key
WHERE iif(i.next_key IS NULL, NOT e.enabled, i.next_enabled OR NOT i.enabled);

-- +goose Down
DROP TRIGGER record_disabled_period;
ALTER TABLE replays DROP COLUMN until_implied;
ALTER TABLE replays DROP COLUMN last_key;
DROP TABLE disabled_periods;
