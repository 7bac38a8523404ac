-- The enqueue functions share one insert, and do not read the outbox at SERIALIZABLE.
-- They are replaced in place, which keeps their owners and grants.

-- +goose Up
ALTER TABLE surehook.outbox ADD COLUMN webhook_ids text NOT NULL DEFAULT '';

-- This migration supersedes number 39, which was never released.
DROP FUNCTION IF EXISTS surehook.add_to_outbox;

-- +goose StatementBegin
-- Starts using the data format that a field needs, unless an older node is registered.
CREATE FUNCTION surehook.require_format(needed integer, field text) RETURNS void LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    IF (SELECT c.value FROM surehook.counters c WHERE c.name = 'format') < needed THEN
        UPDATE surehook.counters c SET value = needed WHERE c.name = 'format' AND c.value < needed;
        IF FOUND AND EXISTS (SELECT FROM surehook.nodes n WHERE n.format < needed) THEN
            RAISE EXCEPTION USING ERRCODE = '55000', COLUMN = field,
                MESSAGE = field || ' cannot be used while a node of an older release is registered; upgrade or stop that node first';
        END IF;
    END IF;
END
$$;
-- +goose StatementEnd

-- +goose StatementBegin
-- Validates an event and inserts its row. headers comes from stored_headers, and webhook_ids from endpoint_ids.
-- It runs with its caller's privileges and settings. Without enable_seqscan = off, a plan
-- from when the outbox was empty would read all of it for each ID.
--
-- PL/pgSQL initializes each expression again in every transaction, so the common path has few.
-- Lengths are checked separately, because a regular expression with a large {m,n} is slow.
CREATE FUNCTION surehook.add_to_outbox(headers text, deliver_at timestamptz, type text, data json, tenant text, id text, owner text,
    identity text, subjects text[], occurred_at timestamptz, trace text, webhook_ids text[] DEFAULT NULL) RETURNS text LANGUAGE plpgsql VOLATILE AS $$
#variable_conflict use_variable
DECLARE
    scheduled_format constant integer := 3;
    now constant bigint := surehook.clock();
    bytes constant bytea := convert_to(data::text, 'UTF8');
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
    INSERT INTO surehook.outbox (created_at, tenant, event_id, type, identity, owner, subjects, occurred_at, trace, about, hash, data, deliver_at, headers, webhook_ids)
        VALUES (now, tenant, id, type, identity, owner, listed,
            coalesce(floor(extract(epoch FROM occurred_at) * 1000)::bigint, now), coalesce(trace, ''), '', coalesce(hash, ''), bytes, coalesce(due, 0), headers,
            coalesce(array_to_string(webhook_ids, ' '), ''))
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
CREATE OR REPLACE FUNCTION surehook.enqueue(type text, data json, tenant text DEFAULT '', id text DEFAULT NULL, owner text DEFAULT '',
    identity text DEFAULT '', subjects text[] DEFAULT '{}', occurred_at timestamptz DEFAULT NULL, trace text DEFAULT '') RETURNS text
    LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET standard_conforming_strings = on SET enable_seqscan = off AS $$
BEGIN
    RETURN surehook.add_to_outbox('', NULL, type, data, tenant, id, owner, identity, subjects, occurred_at, trace);
END
$$;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION surehook.enqueue_at(deliver_at timestamptz, type text, data json, tenant text DEFAULT '', id text DEFAULT NULL,
    owner text DEFAULT '', identity text DEFAULT '', subjects text[] DEFAULT '{}', occurred_at timestamptz DEFAULT NULL, trace text DEFAULT '') RETURNS text
    LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET standard_conforming_strings = on SET enable_seqscan = off AS $$
BEGIN
    RETURN surehook.add_to_outbox('', deliver_at, type, data, tenant, id, owner, identity, subjects, occurred_at, trace);
END
$$;
-- +goose StatementEnd

-- +goose StatementBegin
-- The rules for headers are those of internal/core/event/accept/headers.go, and a test compares the two.
CREATE FUNCTION surehook.stored_headers(headers json) RETURNS text LANGUAGE plpgsql STABLE AS $$
#variable_conflict use_variable
DECLARE
    reserved_names constant text[] := string_to_array(
        'host transfer-encoding connection keep-alive expect te trailer upgrade '
        'traceparent idempotency-key x-mcp-subscription-id user-agent accept '
        'forwarded via range digest repr-digest tracestate http2-settings proxy '
        'x-real-ip x-client-ip true-client-ip cf-connecting-ip x-host x-rewrite-url', ' ');
    reserved_prefixes constant text := '^(webhook-|surehook-|x-purplewolf-|svix-|content-|accept-|if-|proxy-|ce-|x-surehook-|'
        'x-forwarded|x-original-|x-envoy-|x-http-method|x-method-override)';
    credentials constant text := 'authorization|authentication|cookie|credential|secret|password|token|api-key|apikey|'
        'access-key|auth-key|functions-key|subscription-key|signature|hmac|authenticated|oidc|client-cert|client-principal|'
        '(^|-)(auth|sig|jwt)(-|$)';
    header record;
    folded text COLLATE "C";
    seen text[] := '{}';
    size bigint := 0;
    accepted jsonb := '{}';
    problem text[];
BEGIN
    IF json_typeof(headers) = 'object' THEN
        BEGIN
            FOR header IN SELECT h.key COLLATE "C" AS name, json_typeof(h.value) AS kind, (h.value #>> '{}') COLLATE "C" AS value FROM json_each(headers) h LOOP
                folded := lower(replace(header.name, '_', '-'));
                size := size + octet_length(convert_to(header.name || coalesce(header.value, ''), 'UTF8'));
                problem := CASE
                    WHEN cardinality(seen) = 32 THEN ARRAY['headers', 'must have at most 32 entries']
                    WHEN size > 8192 THEN ARRAY['headers', 'must be at most 8192 bytes, names and values together']
                    WHEN header.name !~ '^[A-Za-z0-9!#$%&''*+.^_`|~-]{1,100}$'
                        THEN ARRAY['headers', 'has an invalid name: use up to 100 letters, digits and hyphens']
                    WHEN folded = ANY(reserved_names) OR folded ~ reserved_prefixes OR replace(folded, 'idempotency-token', '') ~ credentials
                        THEN ARRAY['headers.' || header.name, 'cannot be forwarded: it is reserved, a credential or a signature']
                    WHEN header.kind <> 'string' THEN ARRAY['headers.' || header.name, 'must be a string']
                    WHEN header.value ~ '[\x01-\x08\x0a-\x1f\x7f]|^[ \t]|[ \t]$'
                        THEN ARRAY['headers.' || header.name, 'must be UTF-8 without control characters or surrounding whitespace']
                    WHEN folded = ANY(seen) THEN ARRAY['headers.' || header.name, 'duplicates another header']
                END;
                EXIT WHEN problem IS NOT NULL;
                seen := seen || folded;
                accepted := accepted || jsonb_build_object(header.name, header.value);
            END LOOP;
        EXCEPTION WHEN untranslatable_character OR invalid_text_representation THEN -- an escaped NUL or a lone surrogate
            problem := ARRAY['headers', 'must be UTF-8 without control characters'];
        END;
    ELSIF json_typeof(headers) <> 'null' THEN
        problem := ARRAY['headers', 'must be an object with string values'];
    END IF;
    IF problem IS NOT NULL THEN
        RAISE EXCEPTION USING ERRCODE = '22023', MESSAGE = 'the event is invalid: ' || problem[1] || ': ' || problem[2], COLUMN = 'headers';
    END IF;
    RETURN coalesce(nullif(accepted, '{}')::text, '');
END
$$;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION surehook.enqueue_with_headers(headers json, type text, data json, tenant text DEFAULT '', id text DEFAULT NULL,
    owner text DEFAULT '', identity text DEFAULT '', subjects text[] DEFAULT '{}', occurred_at timestamptz DEFAULT NULL, trace text DEFAULT '',
    deliver_at timestamptz DEFAULT NULL) RETURNS text
    LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET standard_conforming_strings = on SET enable_seqscan = off AS $$
BEGIN
    RETURN surehook.add_to_outbox(surehook.stored_headers(headers), deliver_at, type, data, tenant, id, owner, identity, subjects, occurred_at, trace);
END
$$;
-- +goose StatementEnd

-- +goose StatementBegin
-- Returns the sorted IDs of the named endpoints, or NULL for NULL. The rules are those of
-- addressing.go and tenantnames.go in store/internal/admin, and a test compares the two.
CREATE FUNCTION surehook.endpoint_ids(tenant_name text, names text[]) RETURNS text[] LANGUAGE plpgsql VOLATILE STRICT AS $$
DECLARE
    addressing_format constant integer := 11;
    tenant_id constant text := coalesce((SELECT app.id FROM surehook.tenants app WHERE app.uid = tenant_name AND app.uid <> ''
        AND NOT EXISTS (SELECT FROM surehook.endpoints own WHERE own.tenant = app.uid AND own.deleted = false)), tenant_name);
    given text;
    resolved text;
    ids text[] := '{}';
BEGIN
    IF cardinality(names) NOT BETWEEN 1 AND 20 THEN
        RAISE EXCEPTION USING ERRCODE = '22023', COLUMN = 'webhook_ids', MESSAGE = 'the event is invalid: webhook_ids: must have 1 to 20 entries';
    END IF;
    FOREACH given IN ARRAY names LOOP
        resolved := coalesce(
            (SELECT e.id FROM surehook.endpoints e WHERE e.uid = given AND e.uid <> '' AND e.deleted = false AND e.tenant = tenant_id AND e.partner || '' = ''),
            (SELECT e.id FROM surehook.endpoints e WHERE e.id = given AND e.tenant || '' = tenant_id AND e.partner || '' = ''),
            (SELECT e.id FROM surehook.endpoints e WHERE e.uid = given AND e.uid <> '' AND e.deleted = true AND e.tenant = tenant_id AND e.partner || '' = ''
                ORDER BY e.key DESC LIMIT 1));
        IF resolved IS NULL THEN
            RAISE EXCEPTION USING ERRCODE = 'foreign_key_violation', COLUMN = 'webhook_ids',
                MESSAGE = format('the event is invalid: webhook_ids: entry %s is not the ID or uid of an endpoint of the event''s tenant', cardinality(ids) + 1);
        END IF;
        ids := ids || resolved;
    END LOOP;
    PERFORM surehook.require_format(addressing_format, 'webhook_ids');
    RETURN ARRAY(SELECT DISTINCT x COLLATE "C" FROM unnest(ids) x ORDER BY 1);
END
$$;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE FUNCTION surehook.enqueue_to(webhook_ids text[], type text, data json, tenant text DEFAULT '', id text DEFAULT NULL,
    owner text DEFAULT '', identity text DEFAULT '', subjects text[] DEFAULT '{}', occurred_at timestamptz DEFAULT NULL, trace text DEFAULT '',
    deliver_at timestamptz DEFAULT NULL, headers json DEFAULT NULL) RETURNS text
    LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET standard_conforming_strings = on SET enable_seqscan = off AS $$
BEGIN
    RETURN surehook.add_to_outbox(surehook.stored_headers(headers), deliver_at, type, data, tenant, id, owner, identity, subjects, occurred_at, trace,
        surehook.endpoint_ids(coalesce(tenant, ''), webhook_ids));
END
$$;
-- +goose StatementEnd

REVOKE ALL ON FUNCTION surehook.add_to_outbox, surehook.require_format, surehook.stored_headers, surehook.endpoint_ids, surehook.enqueue_to FROM PUBLIC;

-- +goose StatementBegin
-- Each caller runs as its owner, who need not be the role that migrates.
DO $$ BEGIN
    EXECUTE format('GRANT EXECUTE ON FUNCTION surehook.add_to_outbox, surehook.require_format, surehook.stored_headers TO %s',
        (SELECT string_agg(DISTINCT proowner::regrole::text, ', ') FROM pg_proc
        WHERE proname IN ('enqueue', 'enqueue_at', 'enqueue_with_headers')
        AND pronamespace = (SELECT relnamespace FROM pg_class WHERE oid = 'surehook.outbox'::regclass)));
END $$;
-- +goose StatementEnd
