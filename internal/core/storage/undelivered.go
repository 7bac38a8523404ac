package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// The statuses of a replay job that sends everything undelivered. Such a job never queues
// an event whose delivery has succeeded in the meantime.
const (
	ReplayUndelivered = "undelivered"
	// ReplayUndeliveredThenResume also holds the endpoint's deliveries while it runs; see
	// surehook.Endpoint.Recovering.
	ReplayUndeliveredThenResume = "undelivered_then_resume"
)

// SendsUndelivered reports whether a replay job with this status sends everything undelivered.
func SendsUndelivered(status string) bool {
	return status == ReplayUndelivered || status == ReplayUndeliveredThenResume
}

// Further values of ReplayFilter.Status.
// An event has at most one of them at an endpoint.
const (
	StatusPending    = "pending_row" // has a pending delivery
	StatusDeadLetter = "dead_letter" // has a dead letter and never succeeded
	StatusUnsent     = "unsent"      // has no delivery, and has neither succeeded nor failed permanently
	// StatusUnavailable is StatusDeadLetter for the events that the other statuses leave out, because
	// they are erased or past their Window.
	StatusUnavailable = "unavailable"
)

// Recovery bounds disabled periods and background replays by positions in the store, which
// are keys. See docs/adr/0040-recovery.md.
type Recovery interface {
	// DisabledPeriods lists an endpoint's periods that had not ended before since, newest first.
	DisabledPeriods(ctx context.Context, endpoint int64, since time.Time) ([]Period, error)
	// SubscriptionHistory returns the subscriptions that an endpoint's updates have replaced.
	SubscriptionHistory(ctx context.Context, endpoint int64) (SubscriptionHistory, error)
	// SealPeriods sets Last in the periods that have ended. When it returns, every event that
	// the endpoints skipped in them has been committed.
	SealPeriods(ctx context.Context, endpoints ...int64) error
	// ReplayEnd returns where a job ends.
	ReplayEnd(ctx context.Context, id string) (ReplayEnd, error)
	// FixReplayEnd is ReplayEnd for a job that sends everything undelivered, which is stored before its
	// endpoint is enabled. The first call seals the endpoint's periods and sets Last.
	FixReplayEnd(ctx context.Context, job *surehook.Replay) (ReplayEnd, error)
	// RecoveryProgress counts the deliveries of a job that sends everything undelivered.
	RecoveryProgress(ctx context.Context, scope RecoveryScope) (RecoveryProgress, error)
	// MatchedBySentinel returns those of the events that are among a sentinel's dead letters, or
	// its most recent matches.
	MatchedBySentinel(ctx context.Context, endpoint int64, events []int64) ([]int64, error)
}

// Period is a period in which an endpoint was disabled. The events that it skipped have keys
// above After and up to Last. On PostgreSQL the range can include other events too.
type Period struct {
	After, Last int64     // Last is math.MaxInt64 until the period is sealed
	Start, End  time.Time // End is zero while the endpoint is disabled
	Recovered   bool      // a finished job has queued all of its events
}

// Contains reports whether a key is in the period.
func (p Period) Contains(key int64) bool { return key > p.After && key <= p.Last }

// ReplayEnd is the end of a background replay.
type ReplayEnd struct {
	Last int64 // the highest key of its events; 0 if it is not set
	// UntilImplied means that the job's Until only reports when it started. It is always set for a job
	// that sends everything undelivered, whose Until is a bound if it differs from its CreatedAt.
	UntilImplied bool
}

// Until returns the bound on the time at which a job's events occurred, or zero for none.
func (e ReplayEnd) Until(job *surehook.Replay) time.Time {
	bounded := !e.UntilImplied
	if SendsUndelivered(job.Status) {
		bounded = e.UntilImplied && !job.Until.Equal(job.CreatedAt)
	}
	if !bounded {
		return time.Time{}
	}
	return job.Until
}

// RecoveryScope selects the deliveries of one job.
type RecoveryScope struct {
	Endpoint int64
	Job      int64 // the job's key; attempts and dead letters with higher keys are its results
	Last     int64 // the key of the newest event
	Cursor   int64 // the key up to which the job has queued events
}

// RecoveryProgress counts a job's deliveries, except those of events that are not yet due.
type RecoveryProgress struct {
	Sent      int
	Remaining int  // waiting for the first attempt since the job queued them, or being sent
	Retrying  int  // failed again, and waiting for a retry
	Dead      int  // failed again, permanently
	More      bool // a count reached its limit
}
