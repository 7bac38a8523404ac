package admin

import (
	"context"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

var watchCancels = source[storage.WatchCancel]{from: `watch_cancels`, columns: func(w *storage.WatchCancel) columns {
	return columns{{"key", &w.Key}, {"provider", &w.Provider}, {"watch", &w.Watch}, {"tries", &w.Tries}}
}}

// PlanWatch schedules a watch's cancellation, in case its sentinel is never stored.
func (s Store) PlanWatch(ctx context.Context, provider, watch string, wait time.Duration) (plan int64, err error) {
	err = s.db.Write(ctx, func(tx Tx) (err error) {
		var now time.Time
		if plan, now, err = tx.NewKey(); err == nil {
			_, err = tx.Exec(`INSERT INTO surehook.watch_cancels (key, provider, watch, tries, retry_at) VALUES ($1, $2, $3, 0, $4)`, plan, provider, watch, now.Add(wait))
		}
		return err
	})
	return plan, err
}

// DueCancels lists the cancellations that are due.
func (s Store) DueCancels(ctx context.Context, limit int) ([]storage.WatchCancel, error) {
	return values(watchCancels.list(ctx, s.db, `WHERE retry_at <= surehook.clock() ORDER BY retry_at, key LIMIT $1`, limit))
}

// CompleteCancel removes a completed cancellation.
func (s Store) CompleteCancel(ctx context.Context, key int64) error {
	return exec(ctx, s.db, `DELETE FROM surehook.watch_cancels WHERE key = $1`, key)
}

// DeferCancel reschedules a failed cancellation, unless another node already has.
func (s Store) DeferCancel(ctx context.Context, w storage.WatchCancel, wait time.Duration) error {
	return exec(ctx, s.db, `UPDATE surehook.watch_cancels SET tries = tries + 1, retry_at = surehook.clock() + $3 WHERE key = $1 AND tries = $2`,
		w.Key, w.Tries, wait.Milliseconds())
}
