package row

import (
	"strconv"

	"github.com/surehook/surehook/internal/core/claim"
)

// ClassCondition returns the SQL condition for the unclaimed rows of a class. It
// matches the predicate of the class's partial index in both databases.
func ClassCondition(c claim.Class) string {
	switch c {
	case claim.First:
		return `owner IS NULL AND attempt = 0 AND replayed = 0`
	case claim.Retry:
		return `owner IS NULL AND (attempt > 0 OR replayed > 0)`
	}
	return `owner IS NULL`
}

// ClaimOrder returns the ORDER BY clause of a selection.
func ClaimOrder(s claim.Selection) string {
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
	return `(attempt = 0 AND due > ` + ms + ` AND due < ` + strconv.FormatInt(Parked, 10) + `)`
}
