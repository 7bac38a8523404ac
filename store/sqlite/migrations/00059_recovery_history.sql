-- +goose Up
-- What an endpoint subscribed to for the events with keys above after_key and up to last_key.
-- See docs/adr/0056-delivery-state.md.
CREATE TABLE earlier_subscriptions (
    endpoint_key INTEGER NOT NULL,
    version      INTEGER NOT NULL, -- of the endpoint before the change
    after_key    INTEGER NOT NULL,
    last_key     INTEGER NOT NULL,
    event_types  TEXT NOT NULL,
    subjects     TEXT NOT NULL,
    identities   TEXT NOT NULL,
    PRIMARY KEY (endpoint_key, version)
) WITHOUT ROWID;

-- The events that the job could not queue, counted by reason in JSON.
ALTER TABLE replays ADD COLUMN left_out TEXT NOT NULL DEFAULT '';

-- Deleting an endpoint ends its disabled period, and keeps the record of what it skipped.
DROP TRIGGER record_disabled_period;
-- +goose StatementBegin
CREATE TRIGGER record_disabled_period AFTER UPDATE OF enabled ON endpoints
WHEN OLD.enabled <> NEW.enabled OR OLD.deleted <> NEW.deleted OR OLD.version = 0
BEGIN
    UPDATE disabled_periods SET ended_at = max(started_at, NEW.updated_at, 1), last_key = max(after_key,
        ifnull((SELECT max(key) FROM events), 0), ifnull((SELECT max(key) FROM dead_letters WHERE endpoint_key = NEW.key), 0))
    WHERE endpoint_key = NEW.key AND ended_at = 0 AND (NEW.enabled OR NEW.deleted);

    INSERT OR IGNORE INTO disabled_periods (endpoint_key, version, after_key, started_at)
    SELECT NEW.key, NEW.version,
        max(ifnull((SELECT max(key) FROM events), 0), ifnull((SELECT max(key) FROM attempts WHERE endpoint_key = NEW.key), 0)), NEW.updated_at
    WHERE NOT NEW.enabled AND NOT NEW.deleted;
END;
-- +goose StatementEnd

-- +goose Down
DROP TRIGGER record_disabled_period;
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
ALTER TABLE replays DROP COLUMN left_out;
DROP TABLE earlier_subscriptions;
