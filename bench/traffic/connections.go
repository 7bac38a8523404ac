package traffic

import (
	"net"
	"net/http"
	"sync"
	"time"
)

// connectionTracker follows the connections that a rig's receivers accept.
type connectionTracker struct {
	mu       sync.Mutex
	accepted int
	opened   map[net.Conn]time.Time // of the connections that are still open
}

// observe is an http.Server's ConnState. It does nothing for the states of a request.
func (t *connectionTracker) observe(conn net.Conn, state http.ConnState) {
	if state == http.StateActive || state == http.StateIdle {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if state != http.StateNew {
		delete(t.opened, conn)
		return
	}
	if t.opened == nil {
		t.opened = map[net.Conn]time.Time{}
	}
	t.opened[conn] = time.Now()
	t.accepted++
}

// total returns the number of connections that have been accepted.
func (t *connectionTracker) total() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.accepted
}

// ages returns the age of each open connection.
func (t *connectionTracker) ages() []time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	var ages []time.Duration
	for _, opened := range t.opened {
		ages = append(ages, time.Since(opened))
	}
	return ages
}
