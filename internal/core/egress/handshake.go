package egress

import (
	"context"
	"crypto/tls"
	"net"
)

// connectStepsPerCore is how many steps of opening connections to one origin may be in the
// run queue. A step takes about 0.3 ms, and one keeps each core busy.
const connectStepsPerCore = 1

// ungatedConnections is how many connections to one origin may be opening before they wait
// for turns. It is twice the first burst of an endpoint's limiter, and their steps fill the
// run queue for only about 20 ms.
//
// The limiter counts a request that waits for a turn as load on the receiver. If the first
// bursts waited, the few open connections would succeed at a concurrency that the receiver
// never saw, and the limit would grow far beyond a small receiver's capacity.
const ungatedConnections = 64

// awaitTurn precedes each step of opening a connection: the dial, the start of the handshake,
// and each response in it. A growing concurrency limit opens hundreds of connections at once.
//
// Origins do not share a gate. On a busy node, a first connection would then wait for
// seconds behind those to other origins.
func (h *hostPool) awaitTurn() {
	if h.opening.Load() > ungatedConnections {
		h.gate.Pass()
	}
}

// handshake runs the client's side of a TLS handshake on conn.
func (h *hostPool) handshake(ctx context.Context, conn net.Conn, cfg *tls.Config) (*tls.Conn, error) {
	gated := &gatedConn{Conn: conn, host: h}
	tc := tls.Client(gated, cfg)
	h.awaitTurn()
	// The handshake needs a large stack, which this goroutine would otherwise
	// keep for as long as the receiver takes to respond.
	done := make(chan error, 1)
	go func() { done <- tc.HandshakeContext(ctx) }()
	err := <-done
	gated.host = nil
	return tc, err
}

// gatedConn makes a handshake wait for its turn before it processes what it has read.
type gatedConn struct {
	net.Conn
	host *hostPool // nil after the handshake
}

func (c *gatedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.host != nil {
		c.host.awaitTurn()
	}
	return n, err
}
