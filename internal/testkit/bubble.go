package testkit

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
)

// Bubble is synctest.Test, on one processor under the race detector. The detector crashes when
// two threads run timers of one bubble at the same time: https://go.dev/issue/78156.
func Bubble(t *testing.T, test func(*testing.T)) {
	t.Helper()
	if Race {
		oneProcessor.acquire()
		defer oneProcessor.release()
	}
	synctest.Test(t, test) //nolint:forbidigo // the one place that may call it
}

var oneProcessor processorLimit

// processorLimit keeps GOMAXPROCS at 1 while any of several parallel tests needs that.
type processorLimit struct {
	mu       sync.Mutex
	users    int
	previous int
}

func (l *processorLimit) acquire() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.users == 0 {
		l.previous = runtime.GOMAXPROCS(1)
	}
	l.users++
}

func (l *processorLimit) release() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.users--
	if l.users == 0 {
		runtime.GOMAXPROCS(l.previous)
	}
}
