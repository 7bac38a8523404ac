-- Completes the work of nodes of 1.1 and earlier, which migration 47 has shut out.

-- +goose Up
-- +goose StatementBegin
-- 1.0 created the partitions of today and the coming days without eventStorage (see eventdata.go).
DO $$
DECLARE
    part regclass;
BEGIN
    FOR part IN SELECT c.oid FROM pg_catalog.pg_inherits i JOIN pg_catalog.pg_class c ON c.oid = i.inhrelid
        WHERE i.inhparent = 'surehook.events'::regclass AND c.relname >= 'events_' || to_char(now() AT TIME ZONE 'UTC', 'YYYYMMDD')
            AND NOT 'toast_tuple_target=1024' = ANY(coalesce(c.reloptions, '{}')) AND pg_has_role(c.relowner, 'USAGE')
    LOOP
        EXECUTE format('ALTER TABLE %s SET (toast_tuple_target=1024)', part);
    END LOOP;
END $$;
-- +goose StatementEnd

-- A node of 1.0 could end a replay job without ending its hold on the endpoint.
-- The text is not parsed, so that a damaged row cannot fail the migration.
UPDATE surehook.endpoints e SET limits = CASE WHEN limits LIKE '%,"hold":{}%'
        THEN replace(replace(limits, ',"hold":{}', ''), '"paused":true', '"paused":false')
        ELSE replace(limits, ',"hold":{"own_pause":true}', '') END
    WHERE limits LIKE '%,"hold":{%' AND NOT EXISTS (SELECT FROM surehook.replays r
        WHERE r.endpoint_key = e.key AND r.state = 'running' AND r.status = 'undelivered_then_resume' AND r.until_implied);

-- Every later release clears response_record itself. The trigger erase_headers is
-- different: it is the only code that clears an erased event's headers.
DROP TRIGGER erase_response_record ON surehook.attempts;
DROP FUNCTION surehook.erase_response_record();

-- +goose Down
-- +goose StatementBegin
CREATE FUNCTION surehook.erase_response_record() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.response_record := NULL;
    RETURN NEW;
END
$$;
-- +goose StatementEnd
CREATE TRIGGER erase_response_record BEFORE UPDATE OF response ON surehook.attempts
    FOR EACH ROW WHEN (NEW.response IS NULL AND NEW.response_record IS NOT NULL) EXECUTE FUNCTION surehook.erase_response_record();
