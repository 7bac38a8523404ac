package outbox

import "time"

const (
	// maxHeld is the number of locked and unmarked rows that a poll can look past, and of skipped rows.
	maxHeld = 10_000
	// Held rows are tried again after retryAfter, and retryPerRow for each of them.
	retryAfter  = time.Second
	retryPerRow = 5 * time.Millisecond
)

// heldRows are rows that have been read, but still wait in the table. Polls look past them.
type heldRows struct {
	locked   map[string]row // they could not be deleted or marked yet
	unmarked map[string]row // they were refused, but the transform has never produced an event
	since    time.Time      // of their last retry, or the first of them after none

	deferred deferredRows
}

func (h *heldRows) count() int { return h.unfinished() + h.deferred.count() }

// unfinished counts the rows that only need to be deleted or marked.
func (h *heldRows) unfinished() int { return len(h.locked) + len(h.unmarked) }

// lookPast returns how many further rows a poll must read to get past the held ones.
func (h *heldRows) lookPast() int {
	return min(h.unfinished(), maxHeld) + min(h.deferred.count(), maxDeferred)
}

func (h *heldRows) has(r row) bool {
	_, locked := h.locked[r.key]
	_, unmarked := h.unmarked[r.key]
	return locked || unmarked || h.deferred.has(r)
}

// add puts rows into h.locked or h.unmarked, without their events.
func (h *heldRows) add(set map[string]row, rows []row) {
	if h.unfinished() == 0 {
		h.since = time.Now()
	}
	for _, r := range rows {
		r.event = nil
		set[r.key] = r
	}
}

// retryDue reports whether the rows should be tried again now, and if so starts the next period.
func (h *heldRows) retryDue() bool {
	if h.unfinished() == 0 || time.Since(h.since) < retryAfter+time.Duration(h.unfinished())*retryPerRow {
		return false
	}
	h.since = time.Now()
	return true
}
