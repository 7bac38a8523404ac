package postgres

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
)

// Appends take IDs through the pool, and other writes take them in their transactions.
func TestTakingIDsDoesNotDeadlockWithThePool(t *testing.T) {
	for _, conns := range []int{1, 4} {
		s := reopenable(t, migrated(t), Options{MaxConns: conns})()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var mu sync.Mutex
		seen := make(map[int64]bool)
		var workers sync.WaitGroup
		for worker := range 12 {
			workers.Go(func() {
				var last int64
				take := func(q querier) error {
					ids, err := s.ids.take(ctx, q, 1+worker*idBlock/8)
					mu.Lock()
					defer mu.Unlock()
					for _, id := range ids {
						if seen[id] || id <= last {
							t.Errorf("ID %d is repeated or follows %d", id, last)
							break
						}
						seen[id] = true
						last = id
					}
					return err
				}
				for range 5 {
					var err error
					if worker%3 == 0 {
						err = take(s.pool)
					} else {
						err = s.transaction(ctx, func(tx pgx.Tx) error { return take(tx) })
					}
					if err != nil {
						t.Errorf("%d connections: %v", conns, err)
						return
					}
				}
			})
		}
		workers.Wait()
	}
}
