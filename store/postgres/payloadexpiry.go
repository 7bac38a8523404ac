package postgres

// These are the expression and the condition of the index events_expiring. No JSON function
// reads the period, because it would fail on a damaged row.
const (
	payloadEndSQL  = `greatest(occurred_at, deliver_at) + 3600000 * substring(message FROM '"retention_hours":([0-9]{1,9})')::bigint`
	payloadEndsSQL = `strpos(message, '"retention_hours":') > 0 AND data IS NOT NULL`
)
