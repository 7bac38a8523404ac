-- +goose Up
-- What an endpoint subscribed to for the events with keys above after_key and up to last_key.
-- See docs/adr/0056-delivery-state.md.
CREATE TABLE surehook.earlier_subscriptions (
    endpoint_key bigint NOT NULL,
    version      bigint NOT NULL, -- of the endpoint before the change
    after_key    bigint NOT NULL,
    last_key     bigint NOT NULL,
    event_types  text NOT NULL,
    subjects     text NOT NULL,
    identities   text NOT NULL,
    PRIMARY KEY (endpoint_key, version)
);

-- The events that the job could not queue, counted by reason in JSON.
ALTER TABLE surehook.replays ADD COLUMN left_out text NOT NULL DEFAULT '';

-- Deleting an endpoint ends and seals its disabled periods, and keeps the record of what it skipped.
-- Nothing can be replayed to it, so the seal need not wait for events that are being stored.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION surehook.record_disabled_period() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF NEW.deleted THEN
        UPDATE surehook.disabled_periods SET ended_at = coalesce(nullif(ended_at, 0), greatest(started_at, NEW.updated_at, 1)),
            last_key = greatest(after_key, (greatest(surehook.clock() + 1 - 1577836800000, 1) << 22) - 1)
        WHERE endpoint_key = NEW.key AND last_key = 9223372036854775807;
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

-- +goose Down
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION surehook.record_disabled_period() RETURNS trigger LANGUAGE plpgsql AS $$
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
ALTER TABLE surehook.replays DROP COLUMN left_out;
DROP TABLE surehook.earlier_subscriptions;
