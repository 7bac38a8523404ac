package surehook

import (
	"context"
	"time"
)

// Retention removes what is old.
type Retention interface {
	// Prune removes, in one bounded step, some of the events that were accepted
	// before a time, oldest first, with their ids, attempts and dead letters: about
	// limit of them, or a whole day where a store keeps days apart. What is still
	// to be delivered of them ends as event_unavailable; an event that is being
	// delivered right now stays until that is over. more: another step would find
	// something to do. A scheduled event counts as accepted at its DeliverAt.
	//
	// Events of tenants with EventsDays are left alone, for as long as those say: a
	// day that holds some is not removed as a whole, and its others go one by one.
	//
	// An event of the outbox that the store has refused since before that time goes
	// as well; the audit log tells of it. Others there stay: they are no events yet.
	Prune(ctx context.Context, before time.Time, limit int) (events int64, more bool, err error)
	// PruneTenant does the same with one tenant's events, at most limit of them.
	PruneTenant(ctx context.Context, tenant string, before time.Time, limit int) (events int64, more bool, err error)
}
