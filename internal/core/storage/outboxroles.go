package storage

import (
	"context"

	"github.com/surehook/surehook"
)

// OutboxRole says whether a store takes the rows of an application's outbox table.
type OutboxRole string

// The roles. Their values are stored, and must never change.
const (
	// RoleNew becomes RoleReader once the store has an endpoint, unless it sees another reader first.
	RoleNew OutboxRole = ""
	// RoleExcluded has seen another reader, and lasts until a takeover.
	RoleExcluded OutboxRole = "excluded"
	// RoleAppointed follows a takeover. It is RoleNew without regard for other readers.
	RoleAppointed OutboxRole = "appointed"
	// RoleReader takes rows.
	RoleReader OutboxRole = "reader"
)

// OutboxRef names a source's outbox table. A source has a separate role at each address.
type OutboxRef struct {
	Source  string
	Address string // a digest
}

// OutboxRoles holds the store's role for each outbox table.
type OutboxRoles interface {
	// OutboxRole returns the role for a table. It is RoleReader for a source that a release
	// without roles has listed, until a role of that source is stored.
	OutboxRole(ctx context.Context, table OutboxRef) (OutboxRole, error)
	// ChangeOutboxRole stores the role to if the role is from, and returns the resulting role.
	ChangeOutboxRole(ctx context.Context, table OutboxRef, from, to OutboxRole) (OutboxRole, error)
	// TakeOverOutbox changes any role but RoleReader to RoleAppointed.
	TakeOverOutbox(ctx context.Context, table OutboxRef, a *surehook.AuditEntry) error
	// HasEndpoint reports whether the store has an endpoint of any kind or state.
	HasEndpoint(ctx context.Context) (bool, error)
}
