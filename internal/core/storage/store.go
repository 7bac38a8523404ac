package storage

import (
	"context"
	"fmt"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/system/background"
)

// Store is everything that a database does for Surehook.
type Store interface {
	// Accepting and delivering events.
	Appender
	Addressing
	Outbox
	Queue
	Backlog
	Cancellations
	DueTimes
	Pauser
	PriorityRetries
	Schedule
	Usage

	// Pulling events, and the features that build on it.
	Inboxes
	PullSessions
	Sentinels
	Subscriptions
	Polls

	// Configuration.
	Endpoints
	EndpointBatches
	ConfigFeed
	Tenants
	TenantAccess
	Partners
	Applications
	EventTypeCatalog
	Profiles
	Settings

	// History, and sending events again.
	History
	Activity
	AuditLog
	DeadLetters
	MessageLog
	Recovery
	Replays
	Routing

	// Deleting data.
	Retention
	PayloadExpiry
	Eraser
	Deletion

	// The server's own state.
	Keys
	Sessions
	SavedResponses
	MailQueue
	Sources
	CarryOver

	Runtime
	Optional
}

// Runtime is the state of an open store.
type Runtime interface {
	// Health returns nil if the store can be written.
	Health(ctx context.Context) error
	// Counts returns figures about the whole store, for metrics.
	Counts(ctx context.Context) (Counts, error)
	// Nodes lists the processes that share the store, oldest first.
	Nodes(ctx context.Context) ([]Node, error)
	// Watch sets the function that is called, from any goroutine, after a change by another node or
	// in a caller's own transaction. Calls are hints, so the caller must poll too. nil removes it.
	Watch(f func(Change))
	// Credentials returns the part that encrypts endpoints' URLs and headers.
	Credentials() *credential.Store
	// Jobs returns the runner of the store's own periodic work.
	Jobs() *background.Runner
	// Backup writes a consistent copy of the store to a file.
	Backup(ctx context.Context, path string, progress func(done, total int)) error
	Close() error
}

// Change says what may have changed.
type Change struct {
	Config    bool    // endpoints or tenants
	Erased    bool    // events were erased, and lanes may hold copies of them
	Outbox    bool    // the outbox has events
	Rows      bool    // any endpoint may have due deliveries
	Endpoints []int64 // these endpoints have due deliveries
}

// Counts has figures about the whole store.
type Counts struct {
	Failing       int64 // endpoints in the state surehook.Failing, without sentinels
	Leases        int64 // of running nodes; always 1 on SQLite
	ExpiredLeases int64 // of crashed nodes, whose deliveries have not been released yet
	// Undispatched is when the oldest event in the outbox occurred, even a deferred one. It is zero if there is none.
	Undispatched time.Time
}

// Handle is embedded in both stores, so that Of can tell a store from a type that embeds it.
type Handle struct{ store Store }

// NewHandle returns the Handle that a store embeds.
func NewHandle(store Store) Handle { return Handle{store} }

func (h Handle) opened() Store { return h.store }

// Of returns the whole contract of a store that a program has opened. It refuses a wrapper,
// because the engine would bypass the methods that the wrapper overrides.
//
// A test can still inject faults with a type that embeds Store, which no program can name.
func Of(store surehook.Store) (Store, error) {
	contract, ok := store.(Store)
	if handle, embeds := store.(interface{ opened() Store }); ok && embeds {
		ok = handle.opened() == contract
	}
	if !ok {
		return nil, fmt.Errorf("the store must be the value that sqlite.Open or postgres.Open returned, but got %T: wrapped and custom stores are not supported", store)
	}
	return contract, nil
}
