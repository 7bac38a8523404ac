package budget

import "runtime"

// Gate keeps a burst of long computations, such as TLS handshakes, from filling Go's run queue.
//
// Go runs goroutines in about the order in which they become ready. A short request becomes
// ready several times, and would wait for the whole burst each time. A Gate admits as many
// goroutines to the run queue as its channel has capacity, and the others wait in order.
//
// A goroutine gives up its place when it starts to run. A gate therefore leaves no core idle,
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
