package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/attemptlog"
	"github.com/surehook/surehook/internal/core/claim"
	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/system/background"
)

// Capabilities is what a store offers beyond surehook.Store. A built-in store has the
// same fields set whether it is wrapped or not. For a custom store, only Shortcuts is set.
//
// To add a capability, add a field here and set it in admin.Capabilities, or in each
// store's capabilities method if its SQL differs.
type Capabilities struct {
	Shortcuts

	Activity      Activity
	Addressing    Addressing
	Applications  Applications
	MessageLog    messagelog.Store
	Attempts      attemptlog.Searcher
	AuditLog      AuditLog
	Backlog       Backlog
	BulkReplay    BulkReplay
	Cancellations Cancellations
	CarryOver     CarryOver
	DeadLetters   DeadLetterScanner
	RefusedEvents RefusedEventCounter
	Deletion      Deletion
	DueTimes      DueTimes
	Mail          MailQueue
	Pauser        Pauser
	Priority      PriorityRetries
	Profiles      Profiles
	Recovery      Recovery
	Routing       Routing
	Schedule      Schedule
	Sources       Sources
	TenantAccess  TenantAccess
	TenantIndex   TenantIndex
	Usage         Usage
	Credentials   *credential.Store
	// EndpointBatches serves imports.
	EndpointBatches EndpointBatches
	// PayloadExpiry serves the retention periods of single messages.
	PayloadExpiry PayloadExpiry
	// Subscriptions serves MCP Events.
	Subscriptions Subscriptions
	// RecentTypes counts by type the newest n events of a viewer's tenant or partner, or of all.
	RecentTypes func(ctx context.Context, v surehook.Viewer, n int) (map[string]TypeUse, error)
	// RecentDelays examines up to n attempts of a viewer's newest events, and returns the first attempts that succeeded, except tests.
	RecentDelays func(ctx context.Context, v surehook.Viewer, n int) ([]Delay, error)
	// FreeDisk returns the free bytes on the store's disk. Only SQLite has it.
	FreeDisk func() (bytes int64, known bool)
	// EventTenants returns some of the tenants that have an event with an ID.
	EventTenants func(ctx context.Context, id string, limit int) ([]string, error)
	// Jobs runs the store's own periodic work.
	Jobs *background.Runner
	// ExtraAttempts reports whether Record honors surehook.Outcome.Extra.
	ExtraAttempts bool

	Stepper claim.Stepper // nil behind a wrapper, which must see each call of Record and Claim

	Cluster    Cluster      // PostgreSQL only
	Nodes      NodeRegistry // PostgreSQL only
	Monitor    Monitor      // SQLite only
	Timestamps Timestamps   // SQLite only
}

// Shortcuts are better versions of methods of surehook.Store, and are never nil. A wrapper
// may override those methods, so for any store but a bare built-in one they call the methods.
type Shortcuts struct {
	Claimer  claim.Claimer    // Claim
	Config   ConfigFeed       // Changes and ListTenants
	Tenants  TenantUpdater    // Tenant and PutTenant
	Payloads PayloadReader    // EventByKey
	Types    EventTypeCatalog // EventTypes, PutEventType and DeleteEventType

	// SelectiveClaims reports whether Claimer can select a class or an event, which a claim.SingleQueue cannot.
	SelectiveClaims bool
}

// Cluster is a store that several nodes share.
type Cluster interface {
	claim.Announcer
	claim.Flusher
	// AnnouncePriority makes every node call the function that it gave to WatchPriority.
	AnnouncePriority(ctx context.Context) error
	// WatchPriority sets that function, which must not block.
	WatchPriority(f func())
	// Alone returns an error if another node may be running.
	Alone(ctx context.Context) error
	// ClockOffset reports how far this node's clock is ahead of the database's.
	ClockOffset() time.Duration
	// MeasureClock updates ClockOffset now, instead of at the next renewal of the lease.
	MeasureClock(ctx context.Context) error
	// Abstain tells the other nodes whether this one should not be the leader.
	Abstain(abstain bool)
	// Abstaining returns the epochs of such nodes, as of the last renewal of the lease.
	Abstaining() []int64
	// CedeEndpoints gives this node's share of each endpoint to the other nodes, once it holds none of
	// the endpoint's deliveries. It does not block, and the node must start no attempt afterward.
	CedeEndpoints()
	// Incarnation returns a number that is the same on all nodes. It changes when the database
	// restarts, fails over or is restored, and so differs in any copy.
	Incarnation() int64
	// Now returns the time by the database's clock, without a query.
	Now() time.Time
}

// Now returns the time by the store's clock, which decides what is due. local is the
// node's clock, which a store without other nodes shares.
func (c *Capabilities) Now(local func() time.Time) time.Time {
	if c.Cluster != nil {
		return c.Cluster.Now()
	}
	return local()
}

// Monitor is a store that can fail permanently.
type Monitor interface {
	// Failed is closed after such a failure, and Err then returns its cause.
	Failed() <-chan struct{}
	Err() error
}

// RequireApplications returns Applications, or an error for a custom store.
func (c *Capabilities) RequireApplications() (Applications, error) {
	if c.Applications == nil {
		return nil, surehook.Errorf(surehook.Internal, "applications require the SQLite or PostgreSQL store")
	}
	return c.Applications, nil
}

// RequireMessageLog returns MessageLog, or an error for a custom store.
func (c *Capabilities) RequireMessageLog() (messagelog.Store, error) {
	if c.MessageLog == nil {
		return nil, surehook.Errorf(surehook.InvalidRequest, "this store does not support the Svix API")
	}
	return c.MessageLog, nil
}
