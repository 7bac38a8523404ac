-- The engine applies its rules to an unchecked row when it reads it. platform is Event.Platform,
-- which a caller sets with the tenant 'the platform'. No tenant's ID has a space, and a new
-- argument would need new functions, without the grants of the old ones.
-- enqueue_to refuses a list that is NULL like an empty one.

-- +goose Up
ALTER TABLE surehook.outbox ADD COLUMN unchecked boolean NOT NULL DEFAULT false, ADD COLUMN platform boolean NOT NULL DEFAULT false;

-- +goose StatementBegin
-- Validates an event and inserts its row. headers comes from stored_headers, and webhook_ids from endpoint_ids.
-- It runs with its caller's privileges and settings. Without enable_seqscan = off, a plan
-- from when the outbox was empty would read all of it for each ID.
--
-- PL/pgSQL initializes each expression again in every transaction, so the common path has few.
-- Lengths are checked separately, because a regular expression with a large {m,n} is slow.
CREATE OR REPLACE FUNCTION surehook.add_to_outbox(headers text, deliver_at timestamptz, type text, data json, tenant text, id text, owner text,
    identity text, subjects text[], occurred_at timestamptz, trace text, webhook_ids text[] DEFAULT NULL) RETURNS text LANGUAGE plpgsql VOLATILE AS $$
#variable_conflict use_variable
DECLARE
    scheduled_format constant integer := 3;
    now constant bigint := surehook.clock();
    bytes constant bytea := convert_to(data::text, 'UTF8');
    platform constant boolean := tenant IS NOT DISTINCT FROM 'the platform';
    due bigint;
    subject text;
    part bytea;
    hashed_subjects bytea;
    hashed_ids bytea;
    listed text := '[]';
    problem text[];
    hash bytea;
    id_exists boolean;
    repeats boolean;
    asleep boolean;
BEGIN
    IF deliver_at > clock_timestamp() THEN
        IF deliver_at > clock_timestamp() + interval '720 hours' THEN
            RAISE EXCEPTION USING ERRCODE = '22023', COLUMN = 'deliver_at', MESSAGE = 'the event is invalid: deliver_at: must be at most 30 days ahead';
        END IF;
        PERFORM surehook.require_format(scheduled_format, 'deliver_at');
        due := ceil(extract(epoch FROM deliver_at) * 1000);
    END IF;
    tenant := coalesce(nullif(tenant, 'the platform'), '');
    owner := coalesce(owner, '');
    identity := coalesce(identity, '');
    problem := CASE
        WHEN coalesce(type, '') = '' THEN ARRAY['type', 'is required']
        WHEN length(type) > 128 OR type = '/' OR type COLLATE "C" !~ '^[A-Za-z0-9_/:-]+(\.[A-Za-z0-9_/:-]+)*$'
            THEN ARRAY['type', 'must be dotted names of letters, digits and - _ / :, at most 128 characters']
        WHEN starts_with(type COLLATE "C", 'surehook:') OR type IN ('webhook.test', 'webhook.disabled') THEN ARRAY['type', 'is one that only surehook itself emits']
        WHEN length(id) > 200 OR id COLLATE "C" ~ '[^A-Za-z0-9_:-]'
            THEN ARRAY['id', 'must be at most 200 characters of A-Z a-z 0-9 _ : - (no dot)']
        WHEN occurred_at < '0001-01-01 00:00:00+00'::timestamptz OR occurred_at >= '10000-01-01 00:00:00+00'::timestamptz
            THEN ARRAY['occurred_at', 'must lie in the years 1 to 9999']
        WHEN bytes IS NULL THEN ARRAY['data', 'is required; it may be any JSON value']
        WHEN length(bytes) > 1048576 THEN ARRAY['data', 'is over 1048576 bytes']
        -- Each level takes two bytes, so shorter data cannot be too deep.
        WHEN length(bytes) > 2 * 9990 AND surehook.too_deep(data::text) THEN ARRAY['data', 'is nested too deeply: the depth limit is 9990 levels']
        WHEN length(tenant) > 200 OR tenant COLLATE "C" ~ '[^!-~]' THEN ARRAY['tenant', 'must be at most 200 printable ASCII characters without spaces']
        WHEN length(identity) > 200 OR identity COLLATE "C" ~ '[^!-~]' THEN ARRAY['identity', 'must be at most 200 printable ASCII characters without spaces']
        WHEN length(owner) > 200 OR owner COLLATE "C" ~ '[^!-~]' THEN ARRAY['owner', 'must be at most 200 printable ASCII characters without spaces']
    END;
    IF subjects <> '{}' THEN
        problem := coalesce(problem, CASE
            WHEN cardinality(subjects) > 16 THEN ARRAY['subjects', 'holds more than 16']
            WHEN array_ndims(subjects) > 1 THEN ARRAY['subjects', 'must be a list of texts of 1 to 256 bytes']
        END);
        FOREACH subject IN ARRAY subjects LOOP
            EXIT WHEN problem IS NOT NULL;
            part := convert_to(subject, 'UTF8');
            IF coalesce(length(part), 0) NOT BETWEEN 1 AND 256 THEN
                problem := ARRAY['subjects', 'must be a list of texts of 1 to 256 bytes'];
            END IF;
            hashed_subjects := coalesce(hashed_subjects, '') || set_byte(set_byte('\x0000000000000000', 0, length(part) & 255), 1, length(part) >> 8) || part;
        END LOOP;
        listed := to_json(subjects)::text;
    END IF;
    IF problem IS NOT NULL THEN
        RAISE EXCEPTION USING ERRCODE = '22023', MESSAGE = 'the event is invalid: ' || problem[1] || ': ' || problem[2], COLUMN = problem[1];
    END IF;
    IF trace <> '' THEN
        trace := substring(trace COLLATE "C" FROM '^[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$');
    END IF;
    IF coalesce(id, '') = '' THEN
        id := 'evt_' || surehook.ulid(now);
    -- At SERIALIZABLE, reading the table that every caller writes would abort unrelated transactions.
    -- A node detects the repeat when it takes the row, as it does for concurrent callers.
    ELSIF current_setting('transaction_isolation') <> 'serializable' THEN
        PERFORM FROM surehook.event_keys k WHERE k.id IN (add_to_outbox.id, add_to_outbox.id || ' ' || add_to_outbox.tenant) AND k.tenant = add_to_outbox.tenant
            UNION ALL SELECT FROM surehook.outbox b WHERE b.event_id = add_to_outbox.id AND b.tenant = add_to_outbox.tenant;
        id_exists := FOUND;
    END IF;
    -- Nodes use a row's hash only for events with an owner or an identity. Other rows leave it empty.
    IF id_exists OR owner <> '' OR identity <> '' THEN
        IF webhook_ids IS NOT NULL THEN
            SELECT string_agg(set_byte('\x0000000000000000', 0, length(w.x)) || convert_to(w.x, 'UTF8'), '' ORDER BY w.n) INTO hashed_ids
                FROM unnest(webhook_ids) WITH ORDINALITY w(x, n);
        END IF;
        -- This is surehook.Event.ContentHash: each part follows its length, in eight bytes,
        -- little-endian. The first four parts are ASCII and shorter than 256 bytes; the fifth is empty.
        hash := substr(sha256(
            set_byte('\x0000000000000000', 0, length(type)) || convert_to(type, 'UTF8') ||
            set_byte('\x0000000000000000', 0, length(tenant)) || convert_to(tenant, 'UTF8') ||
            set_byte('\x0000000000000000', 0, length(identity)) || convert_to(identity, 'UTF8') ||
            set_byte('\x0000000000000000', 0, length(owner)) || convert_to(owner, 'UTF8') ||
            '\x0000000000000000' || coalesce(hashed_subjects, '') ||
            set_byte(set_byte(set_byte('\x0000000000000000', 0, length(bytes) & 255), 1, (length(bytes) >> 8) & 255), 2, length(bytes) >> 16) || bytes ||
            coalesce(hashed_ids, '')), 1, 16);
    END IF;
    IF id_exists THEN
        SELECT x.same INTO repeats FROM (
            SELECT k.hash = hash AS same, 0 AS place
                FROM surehook.event_keys k WHERE k.id IN (add_to_outbox.id, add_to_outbox.id || ' ' || add_to_outbox.tenant) AND k.tenant = add_to_outbox.tenant
            UNION ALL SELECT CASE WHEN b.hash <> '' THEN b.hash = hash
                    ELSE (b.type, b.identity, b.owner, b.subjects, b.data, b.webhook_ids) =
                        (type, identity, owner, listed, bytes, coalesce(array_to_string(webhook_ids, ' '), '')) END, b.id
                FROM surehook.outbox b WHERE b.event_id = add_to_outbox.id AND b.tenant = add_to_outbox.tenant
        ) x ORDER BY x.place LIMIT 1;
        IF repeats THEN
            RETURN id;
        ELSIF FOUND THEN
            RAISE EXCEPTION USING ERRCODE = 'unique_violation', COLUMN = 'id', MESSAGE = 'an event with this id and other content exists',
                HINT = 'Give each event an id of its own, or none.';
        END IF;
    END IF;
    INSERT INTO surehook.outbox (created_at, tenant, event_id, type, identity, owner, subjects, occurred_at, trace, about, hash, data, deliver_at, headers, webhook_ids,
            unchecked, platform)
        VALUES (now, tenant, id, type, identity, owner, listed,
            coalesce(floor(extract(epoch FROM occurred_at) * 1000)::bigint, now), coalesce(trace, ''), '', coalesce(hash, ''), bytes, coalesce(due, 0), headers,
            coalesce(array_to_string(webhook_ids, ' '), ''), true, platform)
        RETURNING (SELECT c.value = 1 FROM surehook.counters c WHERE c.name = 'asleep') INTO asleep;
    -- Transactions that notify commit one at a time, under a lock for the whole server.
    -- So this one notifies only if no node is polling quickly.
    IF asleep THEN
        PERFORM pg_notify((SELECT n.nspname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
            WHERE c.oid = 'surehook.outbox'::regclass), 'outbox');
    END IF;
    RETURN id;
END
$$;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION surehook.enqueue_to(webhook_ids text[], type text, data json, tenant text DEFAULT '', id text DEFAULT NULL,
    owner text DEFAULT '', identity text DEFAULT '', subjects text[] DEFAULT '{}', occurred_at timestamptz DEFAULT NULL, trace text DEFAULT '',
    deliver_at timestamptz DEFAULT NULL, headers json DEFAULT NULL) RETURNS text
    LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET standard_conforming_strings = on SET enable_seqscan = off AS $$
BEGIN
    RETURN surehook.add_to_outbox(surehook.stored_headers(headers), deliver_at, type, data, tenant, id, owner, identity, subjects, occurred_at, trace,
        surehook.endpoint_ids(coalesce(nullif(tenant, 'the platform'), ''), coalesce(webhook_ids, '{}')));
END
$$;
-- +goose StatementEnd
