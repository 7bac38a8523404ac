package budget

import (
	"runtime"
	"time"
)

// PassWithPauses admits nobody for gatePause in each gatePeriod.
const (
	gatePeriod = 4 * time.Millisecond
	gatePause  = 2 * time.Millisecond
)

// Gate keeps a burst of long computations, such as TLS handshakes, from filling Go's run queue.
//
// Go runs goroutines in about the order in which they become ready. A short request becomes
// ready several times, and would wait for the whole burst each time. A Gate admits as many
// goroutines to the run queue as its channel has capacity, and the others wait in order.
//
// A goroutine gives up its place when it starts to run. Pass therefore leaves no core idle,
// a computation that blocks holds up nobody, and a wait needs no cancellation.
type Gate chan struct{}

// NewGate returns a gate with perCore places for each CPU core.
func NewGate(perCore int) Gate { return make(Gate, perCore*runtime.GOMAXPROCS(0)) }

// Pass returns when the caller may compute.
func (g Gate) Pass() {
	g <- struct{}{}
	runtime.Gosched() // waits behind the goroutines that are ready
	<-g
}

// PassWithPauses is Pass for a burst that would otherwise keep every core busy for a second.
// Go polls the network only every 10 ms while goroutines are ready, and a request needs several
// polls. The pauses let it poll at once, and leave CPU time to a database on the same machine.
func (g Gate) PassWithPauses() {
	g <- struct{}{}
	time.Sleep(pauseLeft(time.Now())) //nolint:forbidigo // the pause is the purpose
	runtime.Gosched()
	<-g
}

// pauseLeft returns the rest of the current pause, or 0. All gates pause at the same time.
func pauseLeft(now time.Time) time.Duration {
	return max(gatePause-time.Duration(now.UnixNano())%gatePeriod, 0)
}
