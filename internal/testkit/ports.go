package testkit

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
)

// ReservePort listens on a loopback port for a server that restarts at the same address.
// The port is below the range that the kernel assigns, so that no other connection or
// listener receives it while the server is down. The caller must close the listener.
func ReservePort(ctx context.Context) (net.Listener, error) {
	const (
		firstPort = 10000
		ports     = 10000
		attempts  = 100
	)
	var err error
	for range attempts {
		port := firstPort + rand.IntN(ports) //nolint:gosec // the port is not a secret
		var l net.Listener
		l, err = new(net.ListenConfig).Listen(ctx, "tcp", fmt.Sprint("127.0.0.1:", port))
		if err == nil {
			return l, nil
		}
	}
	return nil, fmt.Errorf("finding a free port: %w", err)
}
