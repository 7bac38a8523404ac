//go:build linux && (amd64 || arm64) && !race

package socket

import (
	"sync"
	"time"
)

// deadline is the deadline of one direction. HTTP moves it several times for each
// request, nearly always later. Such a move is only noted, and reaches the runtime's
// timer when the earlier deadline interrupts a call.
type deadline struct {
	arm func(time.Time) error // sets the socket's deadline

	mu     sync.Mutex
	wanted time.Time
	armed  time.Time // never later than wanted; zero is later than any time
}

func (d *deadline) set(t time.Time) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.wanted = t
	if !earlier(t, d.armed) {
		return nil
	}
	d.armed = t
	return d.arm(t)
}

// extend follows a timeout. It reports whether the deadline had been moved.
func (d *deadline) extend() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !earlier(d.armed, d.wanted) {
		return false
	}
	d.armed = d.wanted
	_ = d.arm(d.armed) // fails only on a closed socket, which the next call reports
	return true
}

func earlier(a, b time.Time) bool {
	if a.IsZero() {
		return false
	}
	return b.IsZero() || a.Before(b)
}
