// Package history reads what has happened: events, deliveries, attempts, dead letters and the audit
// log. It also sends events again, by a retry, a replay or a recovery of undelivered events.
package history
