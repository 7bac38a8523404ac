// Package outbox tests sources that drain an application's outbox table, on PostgreSQL, MySQL
// and SQLite. The tests use only SQL, the sources file and the HTTP API.
package outbox
