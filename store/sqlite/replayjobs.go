package sqlite

// Requeue implements admin.Tx.
func (t *adminTx) Requeue(endpoint int64, events []int64, manual bool) (n int64, err error) {
	now := t.s.now()
	for _, event := range events {
		state, due, err := replayState(t.c, event, now)
		if err != nil {
			return 0, err
		}
		if state != eventThere {
			continue
		}
		if canceled, err := t.staysCanceled(event, endpoint, manual); err != nil {
			return 0, err
		} else if canceled {
			continue
		}
		queued, err := t.s.requeue(t.c, event, endpoint, due, manual)
		if err != nil {
			return 0, err
		}
		if queued {
			n++
		}
	}
	return n, nil
}
