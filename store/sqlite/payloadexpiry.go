package sqlite

// These repeat the expression and the condition of the index events_expiring.
const (
	payloadEndSQL  = `max(occurred_at, deliver_at) + 3600000 * CAST(substr(message, instr(message, '"retention_hours":') + 18) AS INTEGER)`
	payloadEndsSQL = `message <> '' AND instr(message, '"retention_hours":') > 0 AND data IS NOT NULL`
)
