package admin

import (
	"context"
	"strconv"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/row"
)

// Backlog implements storage.Backlog.
type Backlog struct {
	DB   DB
	Held string // a query for the keys of the endpoints whose deliveries are held
}

// OldestUnsent dates an ordered delivery by its event, because its due time starts again when its turn comes.
func (b Backlog) OldestUnsent(ctx context.Context) (time.Time, error) {
	var due time.Time
	var ordered int64
	err := b.DB.Read(ctx, func(tx Tx) error {
		now, err := tx.Now()
		if err != nil {
			return err
		}
		return tx.Query(`SELECT min(due) FILTER (WHERE due <= $1), min(event_key) FILTER (WHERE order_key IS NOT NULL AND replayed = 0)
			FROM surehook.pending WHERE attempt < first_attempt AND inbox IS NULL AND (due <= $1 OR due = $2) AND endpoint_key NOT IN (`+b.Held+`)`,
			[]any{now, row.Parked}, []any{&due, &ordered}, func() {})
	})
	if err != nil || ordered == 0 {
		return due, err
	}
	found, err := readHistory(ctx, b.DB, func(tx HistoryTx) (map[int64]*surehook.Event, error) {
		return eventsByKey(tx, []int64{ordered}, Query{})
	})
	event := found[ordered]
	if event == nil {
		return due, err
	}
	if due.IsZero() || event.Start().Before(due) {
		return event.Start(), nil
	}
	return due, nil
}

// RepairCounters starts the retry schedule of such a delivery again. It writes only if it finds one.
func (b Backlog) RepairCounters(ctx context.Context, endpoint int64, due time.Time) (repaired bool, err error) {
	const damaged = ` WHERE endpoint_key = $1 AND owner IS NULL AND due <= $2 AND (attempt < 0 OR replayed < 0)`
	found, err := readScalar[bool](ctx, b.DB, "result", `SELECT EXISTS (SELECT 1 FROM surehook.pending`+damaged+`)`, endpoint, due)
	if err != nil || !found {
		return false, err
	}
	err = b.DB.Write(ctx, func(tx Tx) error {
		var id int64
		return tx.Query(`UPDATE surehook.pending SET attempt = CASE WHEN first_attempt > 0 THEN first_attempt - 1 ELSE 0 END, replayed = 0`+damaged+` RETURNING id`,
			[]any{endpoint, due}, []any{&id}, func() {
				tx.NoteDamage(Damage{Table: "pending", ID: strconv.FormatInt(id, 10), Column: "attempt or replayed"})
			})
	})
	return err == nil, err
}
