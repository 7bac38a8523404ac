package postgres

import "maps"

// Requeue implements admin.Tx.
func (t *adminTx) Requeue(endpoint int64, events []int64, manual bool) (n int64, err error) {
	found, err := t.s.replayEvents(t.ctx, t.tx, events)
	if err != nil {
		return 0, err
	}
	if _, err := t.Now(); err != nil {
		return 0, err
	}
	maps.DeleteFunc(found, func(_ int64, e replayEvent) bool { return !e.deliverable() })
	kind := replayBulk
	if manual {
		kind = replayManual
	}
	held, err := t.s.requeue(t.ctx, t.tx, endpoint, found, t.now, kind)
	for event := range found {
		if !held[event] {
			n++
		}
	}
	return n, err
}
