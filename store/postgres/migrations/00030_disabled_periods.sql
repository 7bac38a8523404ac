-- +goose Up
-- A period in which an endpoint was disabled. Every event that it skipped has a key above
-- after_key and up to last_key. See docs/adr/0040-recovery.md.
CREATE TABLE surehook.disabled_periods (
    endpoint_key bigint NOT NULL,
    version      bigint NOT NULL, -- of the endpoint at the start; negative if read from the audit log
    after_key    bigint NOT NULL,
    last_key     bigint NOT NULL DEFAULT 9223372036854775807, -- the default until the period is sealed
    started_at   bigint NOT NULL,
    ended_at     bigint NOT NULL DEFAULT 0,
    config       bigint NOT NULL DEFAULT 0, -- the configuration version when it was sealed
    replay_id    text NOT NULL DEFAULT '', -- the last job that set out to queue its events
    recovered_at bigint NOT NULL DEFAULT 0, -- when that job was done
    PRIMARY KEY (endpoint_key, version)
);
CREATE INDEX disabled_periods_unsealed ON surehook.disabled_periods (after_key) WHERE last_key = 9223372036854775807;

ALTER TABLE surehook.replays
    ADD COLUMN last_key bigint NOT NULL DEFAULT 0, -- the job queues no later event; 0: not set
    ADD COLUMN until_implied boolean NOT NULL DEFAULT false; -- the caller gave no until

-- A trigger also records the changes that nodes of an earlier release make.
-- +goose StatementBegin
CREATE FUNCTION surehook.record_disabled_period() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF NEW.deleted THEN
        DELETE FROM surehook.disabled_periods WHERE endpoint_key = NEW.key;
    ELSIF NEW.enabled THEN
        UPDATE surehook.disabled_periods SET ended_at = greatest(started_at, NEW.updated_at, 1) WHERE endpoint_key = NEW.key AND ended_at = 0;
    ELSE
        INSERT INTO surehook.disabled_periods (endpoint_key, version, after_key, started_at)
        VALUES (NEW.key, NEW.version, (greatest(surehook.clock() - 1577836800000, 1) << 22) - 1, NEW.updated_at) ON CONFLICT DO NOTHING;
    END IF;
    RETURN NULL;
END
$$;
-- +goose StatementEnd
REVOKE ALL ON FUNCTION surehook.record_disabled_period() FROM PUBLIC;
-- A new endpoint is inserted with version 0, and then updated.
CREATE TRIGGER record_disabled_period AFTER UPDATE OF enabled ON surehook.endpoints FOR EACH ROW
    WHEN (OLD.enabled <> NEW.enabled OR OLD.deleted <> NEW.deleted OR OLD.version = 0) EXECUTE FUNCTION surehook.record_disabled_period();

-- +goose Down
DROP TRIGGER record_disabled_period ON surehook.endpoints;
DROP FUNCTION surehook.record_disabled_period();
ALTER TABLE surehook.replays DROP COLUMN until_implied, DROP COLUMN last_key;
DROP TABLE surehook.disabled_periods;
