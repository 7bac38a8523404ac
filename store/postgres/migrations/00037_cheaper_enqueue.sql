-- enqueue costs less. Its rules and results are unchanged, but outbox.hash can now be empty.

-- +goose Up
-- Data is compressed only if its row exceeds half a page, and stays in the row if it then fits.
ALTER TABLE surehook.outbox SET (toast_tuple_target = 4080);

-- +goose StatementBegin
DO $$ BEGIN
    ALTER TABLE surehook.outbox ALTER COLUMN data SET COMPRESSION lz4;
EXCEPTION WHEN feature_not_supported THEN -- a build without lz4 keeps pglz
END $$;
-- +goose StatementEnd

-- +goose StatementBegin
-- A ULID: the time, and 80 random bits. In base64, a UUID's version and variant are in the
-- characters 9 to 11. Each of the other characters gives five random bits.
CREATE OR REPLACE FUNCTION surehook.ulid(ms bigint) RETURNS text LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    digits constant text := '0123456789ABCDEFGHJKMNPQRSTVWXYZ';
    out text := translate(left(overlay(encode(uuid_send(gen_random_uuid()), 'base64') PLACING '' FROM 9 FOR 3), 16),
        'ILOUabcdefghijklmnopqrstuvwxyz+/', digits);
BEGIN
    FOR shift IN 0..45 BY 5 LOOP
        out := substr(digits, ((ms >> shift) & 31)::int + 1, 1) || out;
    END LOOP;
    RETURN out;
END
$$;
-- +goose StatementEnd

-- +goose StatementBegin
-- PL/pgSQL initializes each expression again in every transaction, so the common path has few.
-- Lengths are checked separately, because a regular expression with a large {m,n} is slow.
-- Without enable_seqscan, a plan from when the outbox was empty would read all of it for each ID.
-- content_hash is now unused. It stays for calls that are running during this migration.
CREATE OR REPLACE FUNCTION surehook.enqueue(type text, data json, tenant text DEFAULT '', id text DEFAULT NULL, owner text DEFAULT '',
    identity text DEFAULT '', subjects text[] DEFAULT '{}', occurred_at timestamptz DEFAULT NULL, trace text DEFAULT '') RETURNS text
    LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET standard_conforming_strings = on SET enable_seqscan = off AS $$
#variable_conflict use_variable
DECLARE
    now constant bigint := surehook.clock();
    bytes constant bytea := convert_to(data::text, 'UTF8');
    subject text;
    part bytea;
    hashed_subjects bytea;
    listed text := '[]';
    problem text[];
    hash bytea;
    id_exists boolean;
    repeats boolean;
    asleep boolean;
BEGIN
    tenant := coalesce(tenant, '');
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
    IF id <> '' THEN
        PERFORM FROM surehook.event_keys k WHERE k.id IN (enqueue.id, enqueue.id || ' ' || enqueue.tenant) AND k.tenant = enqueue.tenant
            UNION ALL SELECT FROM surehook.outbox b WHERE b.event_id = enqueue.id AND b.tenant = enqueue.tenant;
        id_exists := FOUND;
    ELSE
        id := 'evt_' || surehook.ulid(now);
    END IF;
    -- Nodes use a row's hash only for events with an owner or an identity. Other rows leave it empty.
    IF id_exists OR owner <> '' OR identity <> '' THEN
        -- This is surehook.Event.ContentHash: each part follows its length, in eight bytes,
        -- little-endian. The first four parts are ASCII and shorter than 256 bytes; the fifth is empty.
        hash := substr(sha256(
            set_byte('\x0000000000000000', 0, length(type)) || convert_to(type, 'UTF8') ||
            set_byte('\x0000000000000000', 0, length(tenant)) || convert_to(tenant, 'UTF8') ||
            set_byte('\x0000000000000000', 0, length(identity)) || convert_to(identity, 'UTF8') ||
            set_byte('\x0000000000000000', 0, length(owner)) || convert_to(owner, 'UTF8') ||
            '\x0000000000000000' || coalesce(hashed_subjects, '') ||
            set_byte(set_byte(set_byte('\x0000000000000000', 0, length(bytes) & 255), 1, (length(bytes) >> 8) & 255), 2, length(bytes) >> 16) || bytes), 1, 16);
    END IF;
    IF id_exists THEN
        SELECT x.same INTO repeats FROM (
            SELECT k.hash = hash AS same, 0 AS place
                FROM surehook.event_keys k WHERE k.id IN (enqueue.id, enqueue.id || ' ' || enqueue.tenant) AND k.tenant = enqueue.tenant
            UNION ALL SELECT CASE WHEN b.hash <> '' THEN b.hash = hash
                    ELSE (b.type, b.identity, b.owner, b.subjects, b.data) = (type, identity, owner, listed, bytes) END, b.id
                FROM surehook.outbox b WHERE b.event_id = enqueue.id AND b.tenant = enqueue.tenant
        ) x ORDER BY x.place LIMIT 1;
        IF repeats THEN
            RETURN id;
        ELSIF FOUND THEN
            RAISE EXCEPTION USING ERRCODE = 'unique_violation', COLUMN = 'id', MESSAGE = 'an event with this id and other content exists',
                HINT = 'Give each event an id of its own, or none.';
        END IF;
    END IF;
    INSERT INTO surehook.outbox (created_at, tenant, event_id, type, identity, owner, subjects, occurred_at, trace, about, hash, data)
        VALUES (now, tenant, id, type, identity, owner, listed,
            coalesce(floor(extract(epoch FROM occurred_at) * 1000)::bigint, now), coalesce(trace, ''), '', coalesce(hash, ''), bytes)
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
