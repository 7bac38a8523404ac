-- enqueue accepts / and : in types, and limits the nesting of data.

-- +goose Up
-- +goose StatementBegin
-- Reports whether valid JSON is nested more than 9990 levels deep. The stored form of
-- a CloudEvent may add one level.
CREATE FUNCTION surehook.too_deep(data text) RETURNS boolean LANGUAGE plpgsql IMMUTABLE SET standard_conforming_strings = on AS $$
DECLARE
    allowed constant integer := 9990 + starts_with(data, '{"$cloudevent":{"source":"')::integer;
    rest text COLLATE "C" := replace(data, '{', '[');
BEGIN
    IF octet_length(rest) - octet_length(replace(rest, '[', '')) <= allowed THEN
        RETURN false;
    END IF;
    -- Without escaped quotes, every other piece lies outside a string.
    SELECT string_agg(piece, '' ORDER BY n) INTO rest
        FROM string_to_table(replace(replace(rest, '\\', ''), '\"', ''), '"') WITH ORDINALITY x(piece, n) WHERE n % 2 = 1;
    -- Piece n follows n - 1 closing brackets.
    RETURN EXISTS (SELECT FROM (SELECT sum(octet_length(piece) - octet_length(replace(piece, '[', ''))) OVER (ORDER BY n) - (n - 1) AS depth
        FROM string_to_table(replace(rest, '}', ']'), ']') WITH ORDINALITY x(piece, n)) d WHERE depth > allowed);
END
$$;
-- +goose StatementEnd
REVOKE ALL ON FUNCTION surehook.too_deep FROM PUBLIC;

-- +goose StatementBegin
-- enqueue runs as its owner, who need not be the role that migrates.
DO $$ BEGIN
    EXECUTE format('GRANT EXECUTE ON FUNCTION surehook.too_deep TO %s', (SELECT proowner::regrole FROM pg_proc
        WHERE oid = 'surehook.enqueue(text, json, text, text, text, text, text[], timestamptz, text)'::regprocedure));
END $$;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION surehook.enqueue(type text, data json, tenant text DEFAULT '', id text DEFAULT NULL, owner text DEFAULT '',
    identity text DEFAULT '', subjects text[] DEFAULT '{}', occurred_at timestamptz DEFAULT NULL, trace text DEFAULT '') RETURNS text
    LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET standard_conforming_strings = on AS $$
#variable_conflict use_variable
DECLARE
    given constant boolean := coalesce(id, '') <> '';
    now constant bigint := surehook.clock();
    bytes constant bytea := convert_to(data::text, 'UTF8');
    list constant text[] := coalesce(subjects, '{}');
    subject text;
    parts bytea[];
    problem text[];
    hash bytea;
    known bytea;
BEGIN
    tenant := coalesce(tenant, '');
    owner := coalesce(owner, '');
    identity := coalesce(identity, '');
    problem := CASE
        WHEN coalesce(type, '') = '' THEN ARRAY['type', 'is required']
        WHEN length(type) > 128 OR type = '/' OR type COLLATE "C" !~ '^[A-Za-z0-9_/:-]+(\.[A-Za-z0-9_/:-]+)*$'
            THEN ARRAY['type', 'must be dotted names of letters, digits and - _ / :, at most 128 characters']
        WHEN type IN ('webhook.test', 'webhook.disabled') THEN ARRAY['type', 'is one that only surehook itself emits']
        WHEN given AND id COLLATE "C" !~ '^[A-Za-z0-9_:-]{1,200}$'
            THEN ARRAY['id', 'must be at most 200 characters of A-Z a-z 0-9 _ : - (no dot)']
        WHEN occurred_at < '0001-01-01 00:00:00+00'::timestamptz OR occurred_at >= '10000-01-01 00:00:00+00'::timestamptz
            THEN ARRAY['occurred_at', 'must lie in the years 1 to 9999']
        WHEN bytes IS NULL THEN ARRAY['data', 'is required; it may be any JSON value']
        WHEN length(bytes) > 1048576 THEN ARRAY['data', 'is over 1048576 bytes']
        WHEN surehook.too_deep(data::text) THEN ARRAY['data', 'is nested too deeply: the depth limit is 9990 levels']
        WHEN tenant COLLATE "C" !~ '^[!-~]{0,200}$' THEN ARRAY['tenant', 'must be at most 200 printable ASCII characters without spaces']
        WHEN identity COLLATE "C" !~ '^[!-~]{0,200}$' THEN ARRAY['identity', 'must be at most 200 printable ASCII characters without spaces']
        WHEN owner COLLATE "C" !~ '^[!-~]{0,200}$' THEN ARRAY['owner', 'must be at most 200 printable ASCII characters without spaces']
        WHEN cardinality(list) > 16 THEN ARRAY['subjects', 'holds more than 16']
        WHEN array_ndims(list) > 1 THEN ARRAY['subjects', 'must be a list of texts of 1 to 256 bytes']
    END;
    parts := ARRAY[convert_to(type, 'UTF8'), convert_to(tenant, 'UTF8'), convert_to(identity, 'UTF8'), convert_to(owner, 'UTF8'), ''::bytea];
    FOREACH subject IN ARRAY list LOOP
        parts := parts || convert_to(subject, 'UTF8');
        IF coalesce(length(parts[cardinality(parts)]), 0) NOT BETWEEN 1 AND 256 THEN
            problem := coalesce(problem, ARRAY['subjects', 'must be a list of texts of 1 to 256 bytes']);
        END IF;
    END LOOP;
    IF problem IS NOT NULL THEN
        RAISE EXCEPTION USING ERRCODE = '22023', MESSAGE = 'the event is invalid: ' || problem[1] || ': ' || problem[2], COLUMN = problem[1];
    END IF;
    IF coalesce(trace, '') COLLATE "C" !~ '^[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$' THEN
        trace := '';
    END IF;
    hash := surehook.content_hash(parts || bytes);
    IF given THEN
        SELECT x.hash INTO known FROM (
            SELECT k.hash, 0 AS place FROM surehook.event_keys k WHERE k.id IN (enqueue.id, enqueue.id || ' ' || enqueue.tenant) AND k.tenant = enqueue.tenant
            UNION ALL SELECT b.hash, b.id FROM surehook.outbox b WHERE b.event_id = enqueue.id AND b.tenant = enqueue.tenant
        ) x ORDER BY x.place LIMIT 1;
        IF known = hash THEN
            RETURN id; -- it is there already
        ELSIF known IS NOT NULL THEN
            RAISE EXCEPTION USING ERRCODE = 'unique_violation', COLUMN = 'id', MESSAGE = 'an event with this id and other content exists',
                HINT = 'Give each event an id of its own, or none.';
        END IF;
    ELSE
        id := 'evt_' || surehook.ulid(now);
    END IF;
    INSERT INTO surehook.outbox (created_at, tenant, event_id, type, identity, owner, subjects, occurred_at, trace, about, hash, data)
        VALUES (now, tenant, id, type, identity, owner, to_json(list)::text,
            coalesce(floor(extract(epoch FROM occurred_at) * 1000)::bigint, now), trace, '', hash, bytes);
    -- A notice at each commit would halve the callers' rate: only a fan-out that
    -- sleeps is woken, and its slow poll stands behind.
    IF (SELECT c.value FROM surehook.counters c WHERE c.name = 'asleep') = 1 THEN
        PERFORM pg_notify((SELECT n.nspname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
            WHERE c.oid = 'surehook.outbox'::regclass), 'outbox');
    END IF;
    RETURN id;
END
$$;
-- +goose StatementEnd
