package outbox

import "time"

const (
	// maxHeld is the number of rows that a poll can look past.
	maxHeld = 10_000
	// Held rows are tried again after retryAfter, and retryPerRow for each of them.
	retryAfter  = time.Second
	retryPerRow = 5 * time.Millisecond
)

// heldRows are rows that have been read, but still wait in the table. Polls look past them.
type heldRows struct {
	locked   map[string]row // they could not be deleted or marked yet
	unmarked map[string]row // they were refused, but the transform has never produced an event
	since    time.Time      // of the last retry, or the first row after none
}

func (h *heldRows) count() int { return len(h.locked) + len(h.unmarked) }

func (h *heldRows) has(r row) bool {
	_, locked := h.locked[r.key]
	_, unmarked := h.unmarked[r.key]
	return locked || unmarked
}

// add puts rows into h.locked or h.unmarked, without their events.
func (h *heldRows) add(set map[string]row, rows []row) {
	if h.count() == 0 {
		h.since = time.Now()
	}
	for _, r := range rows {
		r.event = nil
		set[r.key] = r
	}
}

// retryDue reports whether the rows should be tried again now, and if so starts the next period.
func (h *heldRows) retryDue() bool {
	if h.count() == 0 || time.Since(h.since) < retryAfter+time.Duration(h.count())*retryPerRow {
		return false
	}
	h.since = time.Now()
	return true
}
