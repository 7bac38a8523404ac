package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// OwnInbox is the Inbox of a new endpoint that is to get an inbox of its own.
const OwnInbox = -1

// Inboxes stores the deliveries of pull endpoints. Such a delivery is pending and unclaimed until
// it is acknowledged through Queue.Record, ended or replayed. It gets its number after its commit,
// in a transaction that locks the inbox. A late commit therefore gets a high number, and a
// reader never misses a delivery below the last number that it has read.
type Inboxes interface {
	// Pull numbers new deliveries, and returns those above a number in order: at most limit,
	// and at most maxBytes of data, but at least one.
	Pull(ctx context.Context, inbox, after int64, limit, maxBytes int) (InboxPage, error)
	// NumberedDeliveries lists up to limit pending deliveries with numbers up to upTo, lowest first.
	// It fails with CursorExpired for a number that was never assigned.
	NumberedDeliveries(ctx context.Context, inbox, upTo int64, limit int) ([]Delivery, error)
	// TrimInbox numbers new deliveries, and turns the oldest that exceed a bound into dead letters.
	TrimInbox(ctx context.Context, r TrimRequest) (ended int, more bool, err error)
	// InboxStates describes some inboxes, ordered by key, or all that have events if none is named.
	// It may not count the newest deliveries yet.
	InboxStates(ctx context.Context, inboxes ...int64) ([]surehook.InboxState, error)
}

// InboxItem is an event in an inbox.
type InboxItem struct {
	Number   int64 // ascends in order of arrival, and is never reused
	Delivery Delivery
	Event    *surehook.Event // with Data
}

// InboxPage is a page of an inbox.
type InboxPage struct {
	Items   []InboxItem
	More    bool  // further items follow
	Last    int64 // the last number that was assigned
	Dropped int64 // all events that have left the inbox without being acknowledged
}

// TrimRequest is a call of Inboxes.TrimInbox.
type TrimRequest struct {
	Inbox  int64
	Bound  *InboxBound   // nil empties the inbox
	Code   surehook.Code // of the dead letters
	Limit  int           // about how many deliveries one call ends
	NoWait bool          // see Locked
}

// InboxBound is the capacity of an inbox. Zero fields are unlimited.
type InboxBound struct {
	Events int64
	Bytes  int64 // of event data
}

// PullSessions stores pull sessions. An ended session is kept for a while, and its ID can be reused.
type PullSessions interface {
	// OpenPullSession finds or creates the session with the scope and ID of s, updates its SeenAt, and
	// fills in s. It fails with NotAlive for an ended session, unless restart is set, which creates a
	// new one. It also fails with NotAlive for a session that has been idle that long: end it first.
	OpenPullSession(ctx context.Context, s *surehook.PullSession, idle time.Duration, restart bool, a *surehook.AuditEntry) error
	// PullSession returns the latest session with an ID in a scope.
	PullSession(ctx context.Context, tenant, partner, id string) (*surehook.PullSession, error)
	// PullSessionOf returns the session that owns an inbox.
	PullSessionOf(ctx context.Context, inbox int64) (*surehook.PullSession, error)
	// ListPullSessions lists the sessions that v may see, newest first.
	ListPullSessions(ctx context.Context, v surehook.Viewer, p surehook.Page) ([]*surehook.PullSession, error)
	// IdlePullSessions lists the open sessions that have been idle that long.
	IdlePullSessions(ctx context.Context, idle time.Duration, limit int) ([]*surehook.PullSession, error)
	// EndPullSession ends an open session if it has been idle that long, and reports whether it did.
	// The same transaction disables its endpoints with ReasonSession. TrimInbox must empty its inbox.
	EndPullSession(ctx context.Context, session int64, reason string, idle time.Duration, a *surehook.AuditEntry) (bool, error)
	// EndedPullSessions lists the ended sessions whose inboxes are not empty.
	EndedPullSessions(ctx context.Context, limit int) ([]*surehook.PullSession, error)
	// ForgetPullSessions deletes up to limit sessions that ended that long ago, and have no events or endpoints.
	ForgetPullSessions(ctx context.Context, ended time.Duration, limit int) (int, error)
}
