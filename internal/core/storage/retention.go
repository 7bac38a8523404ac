package storage

import (
	"context"
	"time"
)

// Expiry has the rules of a call of Prune or PruneTenant.
// The zero Expiry keeps nothing and reports nothing.
type Expiry struct {
	// Expired receives the number of deliveries that a committed step ended at an endpoint.
	Expired func(endpoint int64, deliveries int)
	// ClockStepped reports whether the clock has stepped since the cutoff was computed. A new
	// event may then be dated before the cutoff. SQLite calls it inside the transaction. If
	// it is set, PostgreSQL compares the cutoff with the database's clock instead.
	ClockStepped func() bool
	// KeepFrom and KeepTo, if set, make Prune on PostgreSQL leave out the days between them.
	KeepFrom, KeepTo time.Time
}

// Outdated is ClockStepped, or false if ClockStepped is nil.
func (e Expiry) Outdated() bool {
	return e.ClockStepped != nil && e.ClockStepped()
}

// Report passes the counts of a committed step, by endpoint, to Expired.
func (e Expiry) Report(counts map[int64]int) {
	if e.Expired == nil {
		return
	}
	for endpoint, deliveries := range counts {
		e.Expired(endpoint, deliveries)
	}
}

// TimeCorrection describes events that were really accepted within a period, whatever
// times they have. A store works through them from the newest, and updates Last and Next.
type TimeCorrection struct {
	After, Last         int64 // the keys above After, up to and including Last
	NotBefore, NotAfter time.Time
	// Next replaces a time outside the period. It is the time of the following event, so
	// times stay in order and no event becomes older than it is.
	Next time.Time
}

// Timestamps corrects times that were stored while the store's clock was wrong.
type Timestamps interface {
	// CorrectTimes takes one bounded step. The correction is complete when Last reaches After.
	CorrectTimes(ctx context.Context, c *TimeCorrection) error
	// LimitBisection gives the store a function that returns the last key whose time is known
	// to be in order. A search by time examines every later event.
	LimitBisection(orderedUpTo func() int64)
}

// AuditLog deletes old audit entries.
type AuditLog interface {
	// Prune examines up to limit entries whose keys follow after, and deletes those from before
	// the cutoff. It keeps the entries that an existing endpoint depends on. next is where to
	// continue, or 0 if none of the examined entries was old enough.
	Prune(ctx context.Context, cutoff time.Time, after int64, limit int) (next int64, err error)
}
