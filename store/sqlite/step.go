package sqlite

import (
	"context"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// sequenceHead reads the first row of sequence ?2 at endpoint ?1, and whether a step may claim it at
// time ?3 for the endpoint's version ?4.
var sequenceHead = `SELECT p.event_key, p.attempt > 0 OR p.replayed > 0, ` + row.ReadyForStep(`?3`) + `
		AND NOT EXISTS (SELECT 1 FROM pending b WHERE b.endpoint_key = ?1 AND b.order_key = ?2 AND b.owner IS NOT NULL)
		AND EXISTS (SELECT 1 FROM endpoints WHERE key = ?1 AND version = ?4 AND enabled = 1 AND deleted = 0)
	FROM pending p INDEXED BY pending_order WHERE p.endpoint_key = ?1 AND p.order_key = ?2 ORDER BY p.sequence LIMIT 1`

const claimedRow = `SELECT ` + claimedColumns + ` FROM pending p LEFT JOIN events e ON e.key = p.event_key WHERE p.event_key = ? AND p.endpoint_key = ?`

// Step records every outcome.
func (s *Store) Step(_ context.Context, steps []storage.Step) ([]storage.StepResult, error) {
	outcomes := make([]storage.Outcome, len(steps))
	for i, step := range steps {
		outcomes[i] = *step.Outcome
	}
	results := make([]storage.StepResult, len(steps))
	err := s.write(2*len(steps), func(c *conn) error {
		if _, err := s.giveKeys(c, outcomes); err != nil {
			return err
		}
		r := s.newRecording(c, outcomes)
		orders, err := r.recordSteps()
		if err != nil {
			return err
		}
		for i, order := range orders {
			if results[i], err = s.advance(c, steps[i], order, r.now); err != nil {
				return err
			}
			results[i].Effect = r.out.Effects[i]
		}
		return s.settleHealth(c, r.health, admin.NewJudge(storage.RecordRequest{}, r.now), &r.out)
	})
	if err != nil {
		return nil, err
	}
	return results, nil
}

// recordSteps records outcomes, and returns the order key of each one's row.
func (r *recording) recordSteps() (orders []int64, err error) {
	orders = make([]int64, len(r.outcomes))
	for i := range r.outcomes {
		d := &r.outcomes[i].Delivery
		if orders[i], err = r.s.orderOf(r.c, d.EventKey, d.EndpointKey); err != nil {
			return nil, err
		}
	}
	return orders, r.recordNew(nil)
}

// advance claims or unparks the first row of a sequence, after a step's row has left it.
func (s *Store) advance(c *conn, step storage.Step, order int64, now time.Time) (storage.StepResult, error) {
	result := storage.StepResult{Recorded: true}
	if order == 0 {
		return result, nil
	}
	endpoint := step.Outcome.Delivery.EndpointKey
	var event int64
	var ready bool
	found, err := c.one(sequenceHead, []any{endpoint, order, now, step.Outcome.Version}, func(st *sqlite3.Stmt) error {
		event = st.ColumnInt64(0)
		result.Class = row.ClassOf(st.ColumnBool(1))
		ready = st.ColumnBool(2)
		return nil
	})
	if err != nil || !found {
		return result, err
	}
	if ready && step.MaxBytes > 0 {
		result.Next, err = s.takeRow(c, event, endpoint, step.MaxBytes, now)
	}
	if err != nil || result.Next != nil {
		return result, err
	}
	result.Waiting = true
	return result, unpark(c, row.Sequences{{Endpoint: endpoint, Order: order}}, now, 1)
}

// takeRow claims a row that may be parked. It returns nil if the event has maxBytes or more.
func (s *Store) takeRow(c *conn, event, endpoint int64, maxBytes int, now time.Time) (*storage.Claimed, error) {
	var taken *storage.Claimed
	_, err := c.one(claimedRow, []any{event, endpoint}, func(st *sqlite3.Stmt) error {
		if e := scanClaimedEvent(st); e.Size() < maxBytes {
			taken = &storage.Claimed{Delivery: scanClaimedDelivery(st, endpoint, s.epoch.Load()), Event: e}
			taken.Delivery.Due = at(min(st.ColumnInt64(4), millis(now)))
		}
		return nil
	})
	if err != nil || taken == nil {
		return nil, err
	}
	_, err = c.exec(takeParked, taken.Delivery.Epoch, taken.Delivery.Due, event, endpoint)
	return taken, err
}
