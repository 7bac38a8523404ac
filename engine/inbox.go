package engine

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// Limits of one pull.
const (
	MaxPullEvents = 1000
	MaxPullWait   = time.Minute
)

// PullRequest asks for a page of an inbox.
type PullRequest struct {
	// Cursor is the cursor of the last processed event. That event and all earlier ones are
	// acknowledged, and the page starts after it. If it is empty, the page starts at the
	// first unacknowledged event.
	Cursor string
	// From is like Cursor, but acknowledges nothing. It lets a reader continue while
	// earlier events are still being processed.
	From  string
	Limit int           // 1 to MaxPullEvents; 0 means 100
	Wait  time.Duration // for the first event of an empty inbox; at most MaxPullWait
	// Partner, if set, leaves events that were not accepted under that partner in the
	// inbox: they are neither returned nor acknowledged.
	Partner string
}

// AckRequest acknowledges events up to a cursor.
type AckRequest struct {
	Cursor  string
	Partner string // as in PullRequest
}

// PulledEvent is an event that was read from an inbox.
type PulledEvent struct {
	Cursor     string // acknowledges this event and all earlier ones
	ID         string // the webhook-id: the same each time the event is delivered
	Type       string
	EndpointID string
	Urgency    string // the endpoint's
	Attempt    int    // the delivery's number of this attempt: 1, or more after a replay
	OccurredAt time.Time
	Body       []byte // the exact body that a request would have

	Sequence int64  // the event's position among its owner's events; 0 without an owner
	Tenant   string // the event's tenant, at platform and partner endpoints

	Headers map[string]string // the forwarded headers that a request would have

	// A message of the Svix API can set these for an endpoint with the svix profile.
	ContentType string // replaces the usual one
	BodyIsText  bool   // Body is not JSON
}

// PullPage is a page of an inbox, in order of arrival.
type PullPage struct {
	Items []PulledEvent
	Next  string // the cursor of the next pull; as Cursor, it acknowledges Items
	More  bool   // more events are available now
}

// CursorError refuses a cursor, and says where to continue. Its code is cursor_expired.
type CursorError struct {
	Err     *surehook.Error
	Next    string
	Dropped int64 // events that left the inbox unread since the cursor was given; they are dead letters
}

func (e *CursorError) Error() string { return e.Err.Error() }

func (e *CursorError) Unwrap() error { return e.Err }

// Pull reads the inbox of a pull endpoint. Each event is returned at least once, in order
// of arrival, until it is acknowledged. Readers share an inbox: an event that one of them
// acknowledges is not returned to the others.
//
// Events that leave the inbox unread, through retention, erasure or its limit, become dead
// letters. Each reader then gets one *CursorError with their number and the next cursor.
func (e *Engine) Pull(ctx context.Context, id string, req PullRequest) (PullPage, error) {
	return e.reader.Pull(ctx, id, req)
}

// Ack records the events up to a cursor as delivered, and returns how many of them were not
// acknowledged before. It is idempotent.
func (e *Engine) Ack(ctx context.Context, id, cursor string) (int, error) {
	return e.Acknowledge(ctx, id, AckRequest{Cursor: cursor})
}

// Acknowledge is Ack with options.
func (e *Engine) Acknowledge(ctx context.Context, id string, req AckRequest) (int, error) {
	return e.reader.Acknowledge(ctx, id, req)
}

// InboxState returns the size of an endpoint's inbox.
func (e *Engine) InboxState(ctx context.Context, id string) (surehook.InboxState, error) {
	return e.reader.InboxState(ctx, id)
}

// SessionScope is the owner of a session: a tenant, a partner, or the platform if both are empty.
type SessionScope struct{ Tenant, Partner string }

// OpenSession returns a scope's session, and opens it if it is new. If the session has ended,
// it fails with session_not_alive, unless anew is set: that reopens it with an empty inbox.
func (e *Engine) OpenSession(ctx context.Context, of SessionScope, id string, anew bool, by Actor) (*surehook.PullSession, error) {
	return e.sessions.OpenSession(ctx, of, id, anew, by)
}

// CloseSession ends a session. Its endpoints are disabled, and its unacknowledged events
// become dead letters.
func (e *Engine) CloseSession(ctx context.Context, of SessionScope, id string, by Actor) error {
	return e.sessions.CloseSession(ctx, of, id, by)
}

// PullSession is Pull for a session's inbox. The first pull opens the session, and each
// pull keeps it alive.
func (e *Engine) PullSession(ctx context.Context, of SessionScope, id string, req PullRequest, by Actor) (PullPage, error) {
	return e.reader.PullSession(ctx, of, id, req, by)
}

// AckSession is Ack for a session's inbox.
func (e *Engine) AckSession(ctx context.Context, of SessionScope, id, cursor string, by Actor) (int, error) {
	return e.AcknowledgeSession(ctx, of, id, AckRequest{Cursor: cursor}, by)
}

// AcknowledgeSession is AckSession with options.
func (e *Engine) AcknowledgeSession(ctx context.Context, of SessionScope, id string, req AckRequest, by Actor) (int, error) {
	return e.reader.AcknowledgeSession(ctx, of, id, req, by)
}

// PullStats counts the reading of inboxes on this node since it started.
type PullStats struct {
	Readers int   // readers that are waiting for events now
	Given   int64 // events that were returned, counting repeats
	Acked   int64 // events that were acknowledged
	Dropped int64 // events that this process dropped from full inboxes and those of ended sessions
}

// PullStats returns this node's counters.
func (e *Engine) PullStats() PullStats { return e.reader.PullStats() }
