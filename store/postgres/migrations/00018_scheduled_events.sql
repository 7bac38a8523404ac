-- Scheduled and canceled events.

-- +goose Up
ALTER TABLE surehook.outbox ADD COLUMN deliver_at bigint NOT NULL DEFAULT 0;
ALTER TABLE surehook.events ADD COLUMN deliver_at bigint NOT NULL DEFAULT 0, ADD COLUMN canceled_at bigint NOT NULL DEFAULT 0;

-- +goose StatementBegin
-- enqueue with a delivery time. Another argument would change enqueue's signature, and
-- an overload would make calls and grants ambiguous.
CREATE FUNCTION surehook.enqueue_at(deliver_at timestamptz, type text, data json, tenant text DEFAULT '', id text DEFAULT NULL,
    owner text DEFAULT '', identity text DEFAULT '', subjects text[] DEFAULT '{}', occurred_at timestamptz DEFAULT NULL, trace text DEFAULT '') RETURNS text
    LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET standard_conforming_strings = on AS $$
#variable_conflict use_variable
DECLARE
    required_format constant integer := 3;
    repeated boolean;
BEGIN
    IF deliver_at IS NULL OR deliver_at <= clock_timestamp() THEN
        RETURN surehook.enqueue(type, data, tenant, id, owner, identity, subjects, occurred_at, trace);
    END IF;
    IF deliver_at > clock_timestamp() + interval '720 hours' THEN
        RAISE EXCEPTION USING ERRCODE = '22023', COLUMN = 'deliver_at', MESSAGE = 'the event is invalid: deliver_at: must be at most 30 days ahead';
    END IF;
    -- This changes a row only once per database. Older nodes cannot register afterwards.
    UPDATE surehook.counters c SET value = required_format WHERE c.name = 'format' AND c.value < required_format;
    IF FOUND AND EXISTS (SELECT FROM surehook.nodes n WHERE n.format < required_format) THEN
        RAISE EXCEPTION USING ERRCODE = '55000', COLUMN = 'deliver_at',
            MESSAGE = 'deliver_at cannot be used while a node of an older release is registered; upgrade or stop that node first';
    END IF;
    repeated := EXISTS (SELECT FROM surehook.outbox b WHERE b.event_id = id AND b.tenant = coalesce(tenant, ''));
    id := surehook.enqueue(type, data, tenant, id, owner, identity, subjects, occurred_at, trace);
    IF NOT repeated THEN
        UPDATE surehook.outbox b SET deliver_at = ceil(extract(epoch FROM deliver_at) * 1000)::bigint
            WHERE b.event_id = id AND b.tenant = coalesce(tenant, '') AND b.xid = pg_current_xact_id();
    END IF;
    RETURN id;
END
$$;
-- +goose StatementEnd
REVOKE ALL ON FUNCTION surehook.enqueue_at FROM PUBLIC;

-- +goose Down
DROP FUNCTION surehook.enqueue_at;
ALTER TABLE surehook.events DROP COLUMN canceled_at, DROP COLUMN deliver_at;
ALTER TABLE surehook.outbox DROP COLUMN deliver_at;
