package sqlite

import (
	"context"
	"math"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook/internal/core/storage"
)

// correctStep is the number of events that one step of CorrectTimes reads.
const correctStep = 1000

// timestamps implements storage.Timestamps. Retention and searches by time rely on
// acceptance times that ascend with the keys.
type timestamps struct{ s *Store }

func (t timestamps) LimitBisection(orderedUpTo func() int64) { t.s.orderedUpTo.Store(&orderedUpTo) }

// lastOrdered returns the key up to which the events' times ascend.
func (t timestamps) lastOrdered() int64 {
	if orderedUpTo := t.s.orderedUpTo.Load(); orderedUpTo != nil {
		return (*orderedUpTo)()
	}
	return math.MaxInt64
}

func (t timestamps) CorrectTimes(ctx context.Context, todo *storage.TimeCorrection) error {
	var step storage.TimeCorrection
	var read int
	corrected := map[int64]int64{} // times by key
	err := t.s.read(ctx, func(c *conn) error {
		step = *todo
		read = 0
		clear(corrected)
		return c.each(`SELECT key, created_at FROM events WHERE key > ? AND key <= ? ORDER BY key DESC LIMIT ?`,
			[]any{todo.After, todo.Last, correctStep}, func(st *sqlite3.Stmt) error {
				key, accepted := st.ColumnInt64(0), at(st.ColumnInt64(1))
				read++
				step.Last = key - 1
				if accepted.Before(todo.NotBefore) || accepted.After(todo.NotAfter) {
					corrected[key] = millis(step.Next)
				} else {
					step.Next = accepted
				}
				return nil
			})
	})
	if err != nil {
		return err
	}
	if err := t.write(corrected); err != nil {
		return err
	}
	if read < correctStep {
		step.Last = step.After
	}
	*todo = step
	return nil
}

func (t timestamps) write(corrected map[int64]int64) error {
	if len(corrected) == 0 {
		return nil
	}
	err := t.s.write(len(corrected), func(c *conn) error {
		for key, accepted := range corrected {
			if _, err := c.exec(`UPDATE events SET created_at = ? WHERE key = ?`, accepted, key); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	t.s.pruneAnew() // retention may have passed over these events
	return nil
}
