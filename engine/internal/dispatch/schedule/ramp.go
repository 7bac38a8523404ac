package schedule

import (
	"time"

	"golang.org/x/time/rate"
)

const (
	rampPerCPU     = 75          // additional connections per second to endpoints that have not responded
	rampBurst      = 64          // such connections that may open at once
	connectionIdle = time.Minute // after which an endpoint's connections are assumed to be closed
)

// ConnectionBudget returns the budget of additional connections for a node with this many cores.
func ConnectionBudget(cores int) *rate.Limiter {
	return rate.NewLimiter(rate.Limit(rampPerCPU*cores), rampBurst)
}

// ramp paces an endpoint's additional connections while it is not responding. When
// hundreds of receivers stall together, their TLS handshakes would otherwise take
// all CPU time for seconds.
type ramp struct {
	connections int // estimated from the highest concurrency reached
	lastUsed    time.Time
	reserved    time.Time // when the lane's token from the node's budget becomes valid
}

// admit reports whether a request may start beside those in flight. If not, it
// may at r.reserved.
func (r *ramp) admit(now time.Time, node Node, inFlight int, responsive bool) bool {
	if now.Sub(r.lastUsed) > connectionIdle {
		r.connections = 0
	}
	if inFlight >= max(r.connections, 1) && !responsive {
		if r.reserved.IsZero() {
			r.reserved = node.ReserveConnection(now)
		}
		if now.Before(r.reserved) {
			return false
		}
		r.reserved = time.Time{}
	}
	r.connections, r.lastUsed = max(r.connections, inFlight+1), now
	return true
}

// timedOut notes that a timeout has closed a connection.
func (r *ramp) timedOut() { r.connections = max(r.connections-1, 0) }
