package postgres

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/testkit"
)

func TestTheAttemptHorizonWaitsForOpenTransactions(t *testing.T) {
	t.Parallel()
	s := reopenable(t, migrated(t), Options{})()
	horizon := func() int64 {
		key, err := adminDB{s}.AttemptHorizon(t.Context())
		must(t, err)
		return key
	}
	var key int64
	must(t, s.change(t.Context(), func(ctx context.Context, tx pgx.Tx) error {
		began, err := s.now(ctx, tx)
		key = keyAt(began)
		testkit.WaitFor(t, time.Minute, "the end of the margin", func() bool {
			now, err := s.now(ctx, tx)
			return err != nil || now > began+horizonMargin.Milliseconds()+100
		})
		if got := horizon(); got > key {
			t.Errorf("the horizon %d has passed the key %d of an open transaction", got, key)
		}
		return err
	}))
	testkit.WaitFor(t, time.Minute, "the horizon passes the committed key", func() bool { return horizon() > key })
}
