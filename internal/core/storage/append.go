package storage

import (
	"context"
	"errors"

	"github.com/surehook/surehook"
)

// Appender stores new events.
type Appender interface {
	// Append stores events and their pending deliveries in one transaction, which concurrent
	// callers share. An event that cannot be stored is refused alone. It returns
	// ErrConfigChanged if endpoints have changed since r.Version; see VersionCheck.
	//
	// An event with an owner gets the next Sequence of its tenant and owner, in order of acceptance
	// and without gaps. If other events of the owner are in the outbox, it joins them there. An event
	// gets an Alias if another tenant's event has its ID; of concurrent such events, one gets none.
	Append(ctx context.Context, r AppendRequest) ([]Appended, error)
	// MaxTargets is the number of pending deliveries that one transaction should write at most.
	MaxTargets() int
}

// ErrConfigChanged tells the caller of Append to match the endpoints again, and to repeat the call.
var ErrConfigChanged = errors.New("surehook: endpoint configuration changed")

// AppendRequest is a call of Appender.Append.
type AppendRequest struct {
	Version int64 // of the configuration by which the targets were chosen
	Items   []Append
	NoWait  bool // see Locked
}

// Append is an event to store, with its deliveries.
type Append struct {
	Event   *surehook.Event // Append sets its Key and CreatedAt
	Targets []Target
	Failed  []int64 // endpoints that get a dead letter with Event.Failure instead of a pending delivery
	Outbox  int64   // the outbox row that this fan-out deletes, or 0
	Check   VersionCheck
	// Generation is the Lease.Generation in which Targets and Outbox were read. In any
	// other, Append returns ErrConfigChanged. Zero is not checked.
	Generation int64
}

// VersionCheck selects the configuration changes that make Append return
// ErrConfigChanged. A store may check more than it is asked to.
type VersionCheck uint8

// The checks, from the strictest.
const (
	// CheckAll refuses the event after any change.
	CheckAll VersionCheck = iota
	// CheckScopes refuses it after a change to its targets, its tenant, its partner,
	// or an endpoint of that tenant, that partner or the platform.
	CheckScopes
	// CheckNone is for a caller that has read the configuration since it received the event.
	CheckNone
)

// Target is a pending delivery to store.
type Target struct {
	EndpointKey int64
	// Owned claims the delivery for this node, which has reserved a slot in the endpoint's lane. If
	// it is also Ordered, the store claims it only as the first of its sequence, and otherwise
	// returns it without an epoch.
	Owned   bool
	Ordered bool  // the endpoint receives each owner's events in sequence
	Remote  bool  // this node will not send it, so the store notifies the others
	Inbox   int64 // the inbox from which it is pulled, or 0 if it is sent
	Match   SentinelMatch
}

// Appended is the result of one Append.
type Appended struct {
	Duplicate bool  // an event with the same ID and content existed
	Queued    bool  // the event is in the outbox, behind others of its owner
	EventKey  int64 // for a duplicate, that of the existing event
	// Deliveries has one entry per target, in order, and none for a duplicate. An entry
	// without an ID is a sentinel that did not take the event.
	Deliveries []Delivery
	Ended      []int64 // the endpoints whose sentinels the event has ended
	Err        error   // why this event alone was refused
}
