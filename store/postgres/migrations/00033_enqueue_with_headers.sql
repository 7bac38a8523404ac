-- Events from the outbox can have headers.

-- +goose Up
-- +goose StatementBegin
-- enqueue_at with headers. It is a new function for the same reason: another argument would
-- change a signature, and an overload would make calls and grants ambiguous.
-- The rules are those of internal/core/accept/headers.go, and a test compares the two.
CREATE FUNCTION surehook.enqueue_with_headers(headers json, type text, data json, tenant text DEFAULT '', id text DEFAULT NULL,
    owner text DEFAULT '', identity text DEFAULT '', subjects text[] DEFAULT '{}', occurred_at timestamptz DEFAULT NULL, trace text DEFAULT '',
    deliver_at timestamptz DEFAULT NULL) RETURNS text
    LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET standard_conforming_strings = on AS $$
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
    repeated boolean;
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
    repeated := EXISTS (SELECT FROM surehook.outbox b WHERE b.event_id = id AND b.tenant = coalesce(tenant, ''));
    id := surehook.enqueue_at(deliver_at, type, data, tenant, id, owner, identity, subjects, occurred_at, trace);
    IF NOT repeated AND accepted <> '{}' THEN
        UPDATE surehook.outbox b SET headers = accepted::text
            WHERE b.event_id = id AND b.tenant = coalesce(tenant, '') AND b.xid = pg_current_xact_id();
    END IF;
    RETURN id;
END
$$;
-- +goose StatementEnd
REVOKE ALL ON FUNCTION surehook.enqueue_with_headers FROM PUBLIC;

-- +goose Down
DROP FUNCTION surehook.enqueue_with_headers;
