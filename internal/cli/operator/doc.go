// Package operator has the commands that run and maintain a server: serve, healthcheck,
// backup, restore, compact, migrate-store, secrets, recover-admin-key, tenants copy,
// outbox, guard and email.
//
// Most of them use the server's configuration and store instead of its API.
package operator
