package engine

import (
	"context"

	"github.com/surehook/surehook"
)

// Sentinel is a sentinel to be created. Match and Until are required, and a URL with
// its Secret, or a Session.
type Sentinel struct {
	ID              string // sen_…, of NewID; "": a new one
	Tenant, Partner string // whose it is; both empty: the platform's
	Principal       string // who asks: challenges that passed are remembered for it
	Match           []surehook.Clause
	Until           surehook.Until
	Group, Label    string
	Provider, Watch string
	Plan            int64 // of the watch, by the store's PlanWatch; 0: there is none

	URL    string // of the callback, which is challenged first
	Secret string // whsec_…
	Limits surehook.Limits

	Session string // that pulls its events
	Urgency surehook.Urgency
}

// CheckSentinel refuses what CreateSentinel would. It may take as long: the callback
// is challenged, and what passes isn't again for 10 minutes. s.ID is made, if it is
// empty.
func (e *Engine) CheckSentinel(ctx context.Context, s *Sentinel) error {
	_, err := e.sentinels.prepare(ctx, s)
	return err
}

// CreateSentinel stores a sentinel, with an endpoint of its own, and events match it
// from then on. A callback that doesn't pass its challenge is refused with a
// *ChallengeError.
func (e *Engine) CreateSentinel(ctx context.Context, s Sentinel, by Actor) (*surehook.Endpoint, error) {
	return e.sentinels.CreateSentinel(ctx, s, by)
}

// RemoveSentinel ends a sentinel for good: its secret goes, its watch is cancelled,
// and what waits for it ends as dead letters with sentinel_removed.
func (e *Engine) RemoveSentinel(ctx context.Context, id string, by Actor) error {
	return e.sentinels.RemoveSentinel(ctx, id, by)
}

// ChangeSentinel changes what may be changed of a sentinel by f: its status, but
// that an ended one stays so, its clauses, group, label, watch and last error.
func (e *Engine) ChangeSentinel(ctx context.Context, id string, f func(*surehook.Sentinel) error, action string, by Actor) (*surehook.Endpoint, error) {
	return e.sentinels.ChangeSentinel(ctx, id, f, action, by)
}

// ChangeSentinelSecret gives a sentinel's callback another secret, once it has passed
// a challenge with it. The old one signs beside it for 10 minutes. The secret that it
// has already changes nothing.
func (e *Engine) ChangeSentinelSecret(ctx context.Context, principal, id, secret string, by Actor) (*surehook.Endpoint, error) {
	return e.sentinels.ChangeSentinelSecret(ctx, principal, id, secret, by)
}

// SentinelCounts counts sentinels by their status, as this node knows them: what ended
// within the last seconds may count as before.
func (e *Engine) SentinelCounts() map[surehook.SentinelStatus]int { return e.index.Sentinels() }

// retire takes sentinels out of the matching that an event has ended.
func (e *Engine) retire(endpoints []int64) {
	if len(endpoints) > 0 {
		e.index.Retire(endpoints)
		e.jobs.wakeSentinels()
	}
}
