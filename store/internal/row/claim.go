package row

import (
	"github.com/surehook/surehook/internal/core/storage"
)

// ClassCondition returns the SQL condition for the unclaimed rows of a class. It
// matches the predicate of the class's partial index in both databases.
func ClassCondition(c storage.Class) string {
	switch c {
	case storage.FirstAttempts:
		return `owner IS NULL AND attempt = 0 AND replayed = 0`
	case storage.Retries:
		return `owner IS NULL AND (attempt > 0 OR replayed > 0)`
	}
	return `owner IS NULL`
}

// ClassOf returns the class of a row, given whether it was attempted or replayed.
func ClassOf(retry bool) storage.Class {
	if retry {
		return storage.Retries
	}
	return storage.FirstAttempts
}

// ReadyForStep returns the SQL condition under which a step may claim the free row p at a time,
// if no row of its sequence is in its way. It leaves out rows that any crash policy could
// restrict, and those whose counters are damaged.
func ReadyForStep(ms string) string {
	return `(p.due <= ` + ms + ` OR p.due = ` + ParkedSQL + `) AND p.lost < 3 AND p.attempt >= 0 AND p.replayed >= 0`
}

// ClaimOrder returns the ORDER BY clause of a selection.
func ClaimOrder(s storage.ClaimSelection) string {
	if s.Newest {
		return ` ORDER BY due DESC, event_key DESC`
	}
	return ` ORDER BY due, event_key`
}

// DuePage is the number of endpoints that Due examines in one read.
const DuePage = 5000

// ScheduledAfter returns the SQL condition for a pending row whose first attempt is
// scheduled for later than a time, which must not be in the past.
func ScheduledAfter(ms string) string {
	return `(attempt = 0 AND due > ` + ms + ` AND due < ` + ParkedSQL + `)`
}
