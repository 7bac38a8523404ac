package budget

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
)

// Without a gate, a goroutine that yields runs a few times during the whole burst.
func TestGateLetsOtherGoroutinesRunDuringABurst(t *testing.T) {
	const (
		burst   = 2000
		perTurn = 10 // computations for each turn of the other goroutine; about 1 is usual
	)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	gate := NewGate(1)
	start := make(chan struct{})
	var computed atomic.Int64
	var wg sync.WaitGroup
	for range burst {
		wg.Go(func() {
			<-start
			gate.Pass()
			computed.Add(1)
		})
	}
	close(start)
	turns := 0
	for computed.Load() < burst {
		runtime.Gosched()
		turns++
	}
	wg.Wait()
	if turns < burst/perTurn {
		t.Errorf("ran %d times during %d computations", turns, burst)
	}
}

func TestGateIsFreeWhileAComputationRuns(t *testing.T) {
	gate := NewGate(1)
	gate.Pass()
	if len(gate) != 0 {
		t.Errorf("%d places are taken", len(gate))
	}
}
