-- +goose Up
-- Earlier releases recorded disabled periods only in the audit log, whose keys follow the
-- same clock as those of events. This is a migration of its own so that it blocks no writer.
--
-- A clock that was set back can reorder the entries, so a period is any interval that
-- starts with disabling or ends with enabling. It lasts 5 seconds longer for events in flight.
WITH changes AS (
    -- The key of an endpoint that migrate-store has copied holds no time.
    SELECT key AS endpoint_key, 0 AS part, created_at AS at, NULL::boolean AS enabled,
        CASE WHEN key >> 50 > 0 THEN key ELSE greatest(created_at - 1577836800000, 0) << 22 END AS key
    FROM surehook.endpoints WHERE NOT deleted
    UNION ALL
    SELECT e.key, 1, a.at, a.action = 'webhook.enable' OR a.details LIKE '%"enabled":true%', a.key
    FROM surehook.audit_log a JOIN surehook.endpoints e ON e.id = a.target AND NOT e.deleted
    WHERE a.action IN ('webhook.enable', 'webhook.disable') OR a.action = 'webhook.update' AND a.details LIKE '%"enabled":%'
), intervals AS (
    SELECT *, row_number() OVER w AS number, lead(key) OVER w AS next_key, lead(at) OVER w AS next_at, lead(enabled) OVER w AS next_enabled
    FROM changes WINDOW w AS (PARTITION BY endpoint_key ORDER BY part, key)
)
INSERT INTO surehook.disabled_periods (endpoint_key, version, after_key, last_key, started_at, ended_at)
SELECT i.endpoint_key, i.number - 1000000000,
    greatest((CASE WHEN i.next_key < i.key THEN i.next_key - (3600000::bigint << 22) ELSE i.key END >> 22 << 22) - 1, 0),
    coalesce(i.next_key + (5000::bigint << 22), 9223372036854775807), i.at,
    CASE WHEN i.next_key IS NULL AND NOT e.enabled THEN 0 ELSE greatest(i.at, coalesce(i.next_at, e.updated_at), 1) END
FROM intervals i JOIN surehook.endpoints e ON e.key = i.endpoint_key
WHERE NOT i.enabled OR i.next_enabled OR i.next_key IS NULL AND NOT e.enabled;

-- +goose Down
DELETE FROM surehook.disabled_periods WHERE version < 0;
