package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/surehook/surehook/internal/core/endpoint/retry"
	"github.com/surehook/surehook/store/internal/row"
)

const clampPage = 500 // deliveries in one transaction

// timeLimits says how far ahead each due time outside the table of deliveries can be.
// A limit that is too short only makes the work start early.
var timeLimits = []struct {
	table, column string
	ahead         time.Duration
}{
	{"outbox", "retry_at", 5 * time.Minute},
	{"operational_windows", "ends_at", healthLimit.period},
	{"watch_cancels", "retry_at", 10 * time.Minute},
	{"polls", "due", time.Hour},
	{"mail_messages", "due", 15 * time.Minute},
	{"mail_endpoints", "pending_since", 0},
	{"mail_budgets", "full_at", 48 * time.Hour},
}

// DueTimes implements storage.DueTimes.
type DueTimes struct {
	DB DB
	// RecordedAt is the SQL for when the attempt x was recorded, by the store's clock.
	RecordedAt string
}

// ClampDueTimes implements storage.DueTimes.
func (d DueTimes) ClampDueTimes(ctx context.Context, pause func() error) (total int64, err error) {
	for _, limit := range timeLimits {
		n, err := d.clampColumn(ctx, limit.table, limit.column, limit.ahead)
		if err != nil {
			return total, fmt.Errorf("checking the times in %s: %w", limit.table, err)
		}
		total += n
	}
	moved, err := d.clampDeliveries(ctx, pause)
	if err != nil {
		err = fmt.Errorf("checking the due times of deliveries: %w", err)
	}
	return total + moved, err
}

// clampColumn sets the times that are too far ahead to the present.
func (d DueTimes) clampColumn(ctx context.Context, table, column string, ahead time.Duration) (int64, error) {
	wrong := ` WHERE ` + column + ` > (SELECT surehook.clock()) + $1`
	found, err := readScalar[bool](ctx, d.DB, "result", `SELECT EXISTS (SELECT 1 FROM surehook.`+table+wrong+`)`, ahead.Milliseconds())
	if err != nil || !found {
		return 0, err
	}
	return writeValue(ctx, d.DB, func(tx Tx) (int64, error) {
		return tx.Exec(`UPDATE surehook.`+table+` SET `+column+` = surehook.clock()`+wrong, ahead.Milliseconds())
	})
}

// futureDelivery is a pending delivery that is not due yet, with the facts that limit its due time.
type futureDelivery struct {
	deliveryKey
	due       time.Time
	deliverAt time.Time // of its event
	attempt   int
	queued    bool // it is new or replayed, or its last attempt was an extra one

	// Of its last attempt; zero if there is no record of one.
	recordedAt, nextDue time.Time
}

// delay returns how long the delivery had to wait when its due time was written.
func (f *futureDelivery) delay() time.Duration {
	if f.queued && !f.due.Equal(f.nextDue) {
		return 0
	}
	if f.nextDue.IsZero() {
		return retry.LongestDelay
	}
	delay := f.nextDue.Sub(f.recordedAt)
	if delay > retry.LongestDelay+time.Hour {
		return 0 // the clock stepped during the attempt, so the delay is unknown
	}
	return max(delay, 0)
}

// clamped returns the delivery's new due time, or false if it keeps the one that it has.
func (f *futureDelivery) clamped(now time.Time) (time.Time, bool) {
	delay := f.delay()
	if !f.due.After(now.Add(delay)) || !f.due.After(f.deliverAt) {
		return time.Time{}, false
	}
	due := now.Add(delay.Truncate(time.Second)) // so that many retries share a statement
	if f.deliverAt.After(due) {
		return f.deliverAt, true
	}
	return due, true
}

// clampDeliveries includes claimed deliveries, which keep their due times if they are released.
func (d DueTimes) clampDeliveries(ctx context.Context, pause func() error) (total int64, err error) {
	var after deliveryKey
	for {
		var now time.Time
		page, err := readHistory(ctx, d.DB, func(tx HistoryTx) (page []*futureDelivery, err error) {
			if now, err = tx.Now(); err != nil {
				return nil, err
			}
			return d.readFuture(tx, now, after)
		})
		if err != nil {
			return total, err
		}
		moved, err := d.move(ctx, page, now)
		if err != nil {
			return total, err
		}
		total += moved
		if len(page) < clampPage {
			return total, nil
		}
		after = page[clampPage-1].deliveryKey
		if total > 0 {
			continue
		}
		if err := pause(); err != nil {
			return 0, err
		}
	}
}

func (d DueTimes) readFuture(tx HistoryTx, now time.Time, after deliveryKey) ([]*futureDelivery, error) {
	var page []*futureDelivery
	var events []int64
	byKey := make(map[deliveryKey]*futureDelivery)
	var f futureDelivery
	err := tx.Query(`SELECT event_key, endpoint_key, due, attempt, attempt < first_attempt OR attempt < manual_attempt FROM surehook.pending
		WHERE (event_key, endpoint_key) > ($1, $2) AND due > $3 AND due < $4 ORDER BY event_key, endpoint_key LIMIT $5`,
		[]any{after.event, after.endpoint, now, row.Parked, clampPage}, []any{&f.event, &f.endpoint, &f.due, &f.attempt, &f.queued}, func() {
			if len(events) == 0 || events[len(events)-1] != f.event {
				events = append(events, f.event)
			}
			byKey[f.deliveryKey] = new(f)
			page = append(page, byKey[f.deliveryKey])
		})
	if err != nil || len(page) == 0 {
		return nil, err
	}
	schedule := make(map[int64]time.Time)
	scheduled := Lookup{Table: "events", Events: events, Columns: `e.key, e.deliver_at`}
	if err := tx.QueryByEvent(scheduled, []any{&f.event, &f.deliverAt}, func() { schedule[f.event] = f.deliverAt }); err != nil {
		return nil, err
	}
	for _, delivery := range page {
		delivery.deliverAt = schedule[delivery.event]
	}
	attempts := Lookup{Table: "attempts", Events: events, Columns: `x.event_key, x.endpoint_key, x.number, x.next_due, ` + d.RecordedAt}
	attempts.Where.Add(`x.next_due > 0`)
	if len(events) == 1 { // a wide fan-out fills many pages
		attempts.Where.InRange(`x.endpoint_key`, KeyRange{page[0].endpoint, page[len(page)-1].endpoint + 1})
	}
	err = tx.QueryByEvent(attempts, []any{&f.event, &f.endpoint, &f.attempt, &f.nextDue, &f.recordedAt}, func() {
		if delivery := byKey[f.deliveryKey]; delivery != nil && delivery.attempt == f.attempt {
			delivery.nextDue = f.nextDue
			delivery.recordedAt = f.recordedAt
		}
	})
	return page, err
}

// move stores the clamped due times of a page. It skips a delivery that has had an attempt since it was read.
func (d DueTimes) move(ctx context.Context, page []*futureDelivery, now time.Time) (moved int64, err error) {
	type group struct {
		endpoint, due int64
		attempt       int
	}
	groups := make(map[group][]int64)
	for _, f := range page {
		if due, wrong := f.clamped(now); wrong {
			g := group{endpoint: f.endpoint, due: due.UnixMilli(), attempt: f.attempt}
			groups[g] = append(groups[g], f.event)
		}
	}
	if len(groups) == 0 {
		return 0, nil
	}
	err = d.DB.Write(ctx, func(tx Tx) error {
		moved = 0
		if err := tx.Lock("due times"); err != nil { // all nodes notice a step at about the same time
			return err
		}
		for g, events := range groups {
			n, err := tx.Exec(`UPDATE surehook.pending SET due = $1 WHERE event_key = ANY($2::bigint[]) AND endpoint_key = $3
				AND attempt = $4 AND due > $1 AND due < $5`, g.due, events, g.endpoint, g.attempt, row.Parked)
			if err != nil {
				return err
			}
			moved += n
		}
		return nil
	})
	return moved, err
}
