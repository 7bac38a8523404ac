package schedule

import "time"

const (
	badEventsFor     = time.Minute
	badEventsRetries = 4 // that fail although the previous request succeeded
)

// badEvents recognizes failures that follow certain events rather than the load. An
// event that was rejected for load succeeds when it is retried, and a bad event does not.
type badEvents struct {
	status  int // of their failures
	until   time.Time
	retries int // that have failed with that status since one succeeded
}

func (b *badEvents) suspect(now time.Time, status int) {
	b.status = status
	b.until = now.Add(badEventsFor)
}

// explain reports whether bad events are the likely cause of a failure.
func (b *badEvents) explain(now time.Time, status int) bool {
	return status == b.status && now.Before(b.until)
}

func (b *badEvents) succeeded(retry bool) {
	if retry {
		*b = badEvents{}
	}
}

// retryFailed registers a failed retry, and reports whether it has revealed bad events.
func (b *badEvents) retryFailed(now time.Time, status int, afterSuccess bool) bool {
	if !afterSuccess {
		return false
	}
	if status != b.status && !now.Before(b.until) {
		*b = badEvents{status: status}
	}
	if status != b.status {
		return false
	}
	b.retries++
	if b.retries < badEventsRetries {
		return false
	}
	known := b.explain(now, status)
	b.suspect(now, status)
	return !known
}
