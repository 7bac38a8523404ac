package costtest

import (
	"math"
	"os"
	"runtime"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

func TestMain(m *testing.M) { os.Exit(pgserver.Main(m)) }

const (
	batchSize = 32
	rounds    = 30
)

// budget is the most that one event may cost. Raise a budget only after measuring
// the change with the burst benchmark; go test -v prints the current costs.
type budget struct {
	alone   float64 // with its own request and its own transactions
	batched float64 // sharing them with batchSize events
}

// The allocations include those of the test's HTTP client and receiver.
func TestAllocationsPerEvent(t *testing.T) {
	testkit.SkipUnderRace(t, "it changes what is allocated")
	// With one thread, the goroutines can run in the same, costlier order in every round.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		limit := budget{alone: 181, batched: 74}
		if dsn != "" {
			limit = budget{alone: 480, batched: 89}
		}
		startServer(t, dsn).checkCost(limit, allocations)
	})
}

func TestStatementsPerEvent(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		if dsn == "" {
			statements := countSQLiteStatements(t)
			startServer(t, dsn).checkCost(budget{alone: 9, batched: 2.25}, statements.Load)
			return
		}
		proxied, statements := countPostgresStatements(t, dsn)
		startServer(t, proxied).checkCost(budget{alone: 12, batched: 0.39}, statements.Load)
	})
}

func allocations() uint64 {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return stats.Mallocs
}

// checkCost compares the cheapest of several rounds with the budget. Warming up,
// periodic work and split batches can only add to a round, so the cheapest round
// does not depend on the machine's speed.
func (s *server) checkCost(limit budget, counter func() uint64) {
	alone := math.Inf(1)
	batched := math.Inf(1)
	for range rounds {
		alone = min(alone, s.costAlone(counter))
		batched = min(batched, s.costBatched(counter))
	}
	s.t.Logf("an event costs %.2f alone and %.2f in a batch", alone, batched)
	if batched == 0 {
		s.t.Error("nothing was counted")
	}
	if alone > limit.alone {
		s.t.Errorf("an event alone costs %.2f, want at most %.2f", alone, limit.alone)
	}
	if batched > limit.batched {
		s.t.Errorf("an event in a batch costs %.2f, want at most %.2f", batched, limit.batched)
	}
}

func (s *server) costAlone(counter func() uint64) float64 {
	before := counter()
	s.send(s.oneEvent)
	s.await(s.recorded, 1)
	return float64(counter() - before)
}

// costBatched holds the recorder until every attempt has ended, so that they are
// recorded together.
func (s *server) costBatched(counter func() uint64) float64 {
	s.holdRecorder()
	before := counter()
	s.send(s.manyEvents)
	s.await(s.recorded, batchSize)
	return float64(counter()-before) / batchSize
}
