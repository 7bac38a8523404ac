// Package claim is the contract by which the dispatcher takes due deliveries from
// a store. It extends surehook.Queue.Claim, which cannot change, with separate
// queues for first attempts and retries, so that neither waits behind the other.
package claim

import (
	"context"

	"github.com/surehook/surehook"
)

// Class is a subset of an endpoint's pending deliveries.
type Class int

// The classes. Every delivery is in either First or Retry.
const (
	First Class = iota // neither attempted nor replayed
	Retry              // attempted before, or replayed
	Any
)

// Selection asks for due deliveries of one class.
type Selection struct {
	Class    Class
	Limit    int
	MaxBytes int  // the claim stops after the delivery that reaches this much event data
	Newest   bool // the most recently due first, instead of the oldest

	// Followers is how many later deliveries of its sequence, of any class, may come with
	// a delivery of an ordered endpoint. They count toward Limit and MaxBytes, and end
	// before the first one that is not due or may be crashing the process.
	Followers int
	// Event, if set, selects only that event's delivery, whatever its class. More and Next
	// still refer to Class. SingleQueue ignores it, so the delivery waits for its turn.
	Event int64
}

// MaxCrashes is the value of surehook.Delivery.Lost at which a claim turns a
// delivery into a dead letter.
const MaxCrashes = 8

// CrashPolicy restricts deliveries that may be crashing the process. Its values
// are compared with surehook.Delivery.Lost, and must be 3 to MaxCrashes because
// the stores index only those rows.
type CrashPolicy struct {
	IsolateFrom int // a node holds only one such delivery at a time
	DeferFrom   int // such deliveries are not claimed
}

// DefaultCrashPolicy is the policy of surehook.Queue.Claim.
var DefaultCrashPolicy = CrashPolicy{IsolateFrom: 3, DeferFrom: MaxCrashes}

// SkipFrom returns the crash count from which a claim must skip deliveries,
// given whether the node already holds an isolated one.
func (p CrashPolicy) SkipFrom(holdsIsolated bool) int {
	if holdsIsolated {
		return p.IsolateFrom
	}
	return p.DeferFrom
}

// Request is one claim for one endpoint.
type Request struct {
	Endpoint   int64
	Selections []Selection
	Crashes    CrashPolicy

	// Ordered says that the endpoint is probably ordered. It affects only the claim's cost.
	Ordered bool

	// MayPostpone lets the store overlook, for some seconds, rows that became available
	// long after their due time. Next then says when to claim again.
	MayPostpone bool
}

// Claimer is a store that can claim by class.
type Claimer interface {
	// ClaimByClass follows the rules of surehook.Queue.Claim and returns one result
	// per selection. More and Next refer to the selection's class. After an error,
	// nothing is claimed.
	ClaimByClass(ctx context.Context, r Request) ([]surehook.Claim, error)
}

// Flusher lets the nodes of a store end each other's delay of recording successes.
type Flusher interface {
	// MayDelay reports whether every other node would call FlushOthers, and reach this one.
	MayDelay() bool
	// FlushOthers returns when each other node that may delay has run the function that it gave
	// to WatchFlush. It returns an error if a node does not respond within a short time.
	FlushOthers(ctx context.Context) error
	// WatchFlush sets the function that records this node's delayed successes.
	WatchFlush(f func(context.Context))
}

type localKey struct{}

// Local marks work that no delayed success can affect, so that it waits for no other node.
func Local(ctx context.Context) context.Context { return context.WithValue(ctx, localKey{}, true) }

// IsLocal reports whether ctx comes from Local.
func IsLocal(ctx context.Context) bool { return ctx.Value(localKey{}) != nil }

// Announcer is a store that several nodes share.
type Announcer interface {
	// Announce tells the other nodes that an endpoint has due deliveries. It does not block.
	Announce(endpoint int64)
}

// Oldest implements surehook.Queue.Claim with a Claimer.
func Oldest(ctx context.Context, c Claimer, endpoint int64, limit, maxBytes int) (surehook.Claim, error) {
	claims, err := c.ClaimByClass(ctx, Request{Endpoint: endpoint, Crashes: DefaultCrashPolicy,
		Selections: []Selection{{Class: Any, Limit: limit, MaxBytes: maxBytes}}})
	if err != nil {
		return surehook.Claim{}, err
	}
	return claims[0], nil
}

// SingleQueue is a Claimer that ignores classes and returns the oldest deliveries.
type SingleQueue struct{ Queue surehook.Queue }

// ClaimByClass implements Claimer.
func (q SingleQueue) ClaimByClass(ctx context.Context, r Request) ([]surehook.Claim, error) {
	claims := make([]surehook.Claim, len(r.Selections))
	var err error
	claims[0], err = q.Queue.Claim(ctx, r.Endpoint, r.Selections[0].Limit, r.Selections[0].MaxBytes)
	return claims, err
}
