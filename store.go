package surehook

import (
	"context"
	"time"
)

// Store is an open SQLite or PostgreSQL store, from sqlite.Open or postgres.Open. Give it to the
// engine, and use it to read what has happened. Make all changes through the engine.
//
// Do not implement or wrap this interface: the engine refuses any other value, and
// any release can add methods.
//
// A method that returns one value fails with [NotFound] if there is none.
type Store interface {
	// Event returns a tenant's event by its ID. If tenant is nil, id is the webhook-id
	// that an endpoint for all tenants receives.
	Event(ctx context.Context, tenant *string, id string) (*Event, error)
	// EventByKey returns the event that an attempt or a delivery refers to.
	EventByKey(ctx context.Context, key int64) (*Event, error)
	// ListEvents lists events without their Data, newest first.
	ListEvents(ctx context.Context, f EventFilter, p Page) ([]*Event, error)

	// EventDeliveries lists an event's deliveries.
	EventDeliveries(ctx context.Context, event int64, p Page) ([]DeliveryView, error)
	// ListDeliveries lists an endpoint's deliveries, newest event first.
	ListDeliveries(ctx context.Context, f DeliveryFilter, p Page) ([]DeliveryView, error)
	// EventAttempts lists an event's attempts at one endpoint, or at all if endpoint is 0.
	EventAttempts(ctx context.Context, event, endpoint int64, p Page) ([]Attempt, error)
	// EndpointAttempts lists an endpoint's attempts, newest first.
	EndpointAttempts(ctx context.Context, endpoint int64, p Page) ([]Attempt, error)
	// DeadLetter returns a dead letter by its key.
	DeadLetter(ctx context.Context, key int64) (*DeadLetter, error)
	// ListDeadLetters lists dead letters, newest first.
	ListDeadLetters(ctx context.Context, f DeadLetterFilter, p Page) ([]DeadLetter, error)

	// Endpoint returns an endpoint, unless it was deleted.
	Endpoint(ctx context.Context, id string) (*Endpoint, error)
	// ListEndpoints lists the endpoints that were not deleted.
	ListEndpoints(ctx context.Context, f EndpointFilter, p Page) ([]*Endpoint, error)
	// Tenant returns a registered tenant.
	Tenant(ctx context.Context, id string) (*Tenant, error)
	// ListTenants lists a partner's tenants, or all if partner is empty, newest first.
	ListTenants(ctx context.Context, partner string, p Page) ([]*Tenant, error)
	// GetReplay returns a background replay, with its progress.
	GetReplay(ctx context.Context, id string) (*Replay, error)
	// ListAudit lists a tenant's audit entries, or all if tenant is empty, newest first.
	ListAudit(ctx context.Context, tenant string, p Page) ([]AuditEntry, error)

	// Close closes the store. Stop the engine first.
	Close() error
}

// Page asks for one page of a listing: rows after the cursor, in the
// listing's order. Cursor 0 starts at the top.
type Page struct {
	Cursor int64
	Limit  int // 1–1000
}

// Viewer is who looks: a tenant, which sees its endpoints, or a partner, which sees
// its own and those of its tenants. Zero: sees all. Nobody else's endpoints, and
// nothing that happens there, exist for a viewer, a deleted one's neither.
type Viewer struct {
	Tenant, Partner string

	// HideScheduled leaves scheduled and canceled events out of event lists and pending counts.
	HideScheduled bool
}

// EndpointFilter selects endpoints. Zero fields select all.
type EndpointFilter struct {
	Tenant   string
	Partner  string
	Of       string // a partner: its endpoints, and those of its tenants
	Platform bool   // endpoints of the platform scope alone
	Enabled  *bool
	State    EndpointState
	Search   string // in its id, its uid, its description and its URL up to the query, which may hold a secret; ASCII letters in any case
	Kind     EndpointKind
	Inbox    int64 // where their events wait

	// Of sentinels' endpoints alone.
	Provider, Group, Session string
}

// EventFilter selects events. Zero fields select all.
type EventFilter struct {
	Tenant   string
	Partner  string // events that it sees
	Type     string // exact, or a trailing ".*"
	Subject  string // one of its subjects
	Since    time.Time
	Until    time.Time
	Above    int64          // at this key and above
	Status   DeliveryStatus // events with a delivery in this status
	Endpoint int64          // events with a delivery at this endpoint, and in Status
	For      Viewer         // with Status: at an endpoint that it sees
	Schedule ScheduleStatus // events that have this status now; Canceled includes those with a canceled delivery, and Scheduled leaves out those whose deliveries have ended
}

// DeliveryView is a delivery as the API shows it.
type DeliveryView struct {
	EventKey      int64
	EndpointKey   int64
	EventID       string
	EventType     string
	EndpointID    string
	Status        DeliveryStatus
	Attempts      int
	NextAttemptAt time.Time // zero: none is scheduled
	LastCode      Code
	LastStatus    int
	LastAttemptAt time.Time
	ClaimedBy     int64 // lease epoch of the node that holds the pending delivery; 0: none, or unknown
	EventSchedule ScheduleStatus
	CanceledAt    time.Time // zero unless Status or Replay is DeliveryCanceled

	// Replay is the status of a later replay of a delivery that has succeeded: Pending, Dead or
	// DeliveryCanceled. It is empty if there was none, or if it succeeded too.
	Replay DeliveryStatus

	EndpointDeleted bool
}

// DeliveryFilter selects deliveries of an endpoint by status; newest event
// first.
type DeliveryFilter struct {
	Endpoint int64
	Status   DeliveryStatus
}

// DeadLetterFilter selects dead letters. Zero fields select all.
type DeadLetterFilter struct {
	Endpoint int64
	Tenant   string // of the events
	For      Viewer // at endpoints that it sees
	Since    time.Time
	Until    time.Time
}
