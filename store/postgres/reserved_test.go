package postgres

import (
	"context"
	"strconv"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/testkit/budgettest"
)

func TestRequestsLeaveReservedConnections(t *testing.T) {
	for pool, want := range map[int]budgettest.Store{
		4:            {Cheap: 1, Expensive: 1},
		defaultConns: {Cheap: 5, Expensive: 3},
	} {
		t.Run(strconv.Itoa(pool), func(t *testing.T) {
			s, err := Open(t.Context(), migrated(t), Options{MaxConns: pool})
			must(t, err)
			t.Cleanup(func() { must(t, s.Close()) })
			want.Store = s
			want.Read = func(ctx context.Context, hold func()) error {
				return s.read(ctx, func(pgx.Tx) error {
					hold()
					return nil
				})
			}
			budgettest.CheckReservedConnections(t, want)
		})
	}
}
