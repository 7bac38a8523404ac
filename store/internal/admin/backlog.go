package admin

import (
	"context"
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
