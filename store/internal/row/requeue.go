package row

import "strconv"

// ReplayLock names the lock that a transaction holds while it replays events for an endpoint.
func ReplayLock(endpoint int64) string { return ReplayLockPrefix + strconv.FormatInt(endpoint, 10) }

// ReplayLockPrefix is ReplayLock without the endpoint.
const ReplayLockPrefix = "replays for "

// Requeued returns the assignments for a waiting delivery that is replayed. A replay starts
// the retry schedule again, while a manual attempt is an extra one within the schedule.
func Requeued(manual bool) string {
	if manual {
		return `manual_attempt = attempt + 1,
			first_attempt = first_attempt + CASE WHEN first_attempt <= attempt AND manual_attempt <= attempt THEN 1 ELSE 0 END`
	}
	return `first_attempt = attempt + 1, last_attempt = 0`
}

// SingleAttempt holds the assignments for a new delivery that makes one manual attempt.
// It is not for an event whose time has not come, which keeps its whole retry schedule.
const SingleAttempt = `manual_attempt = attempt + 1, last_attempt = attempt + 1`
