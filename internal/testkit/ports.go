package testkit

import (
	"context"
	"crypto/rand"
	"fmt"
	"math/big"
	"net"
)

// ReservePort listens on a loopback port for a server that restarts at the same address.
// The port is below the range that the kernel assigns, so that no other connection or
// listener receives it while the server is down. The caller must close the listener.
func ReservePort(ctx context.Context) (net.Listener, error) {
	const (
		firstPort = 10000
		ports     = 5000 // pgserver uses the ports from 15000
		attempts  = 100
	)
	var err error
	for range attempts {
		offset, _ := rand.Int(rand.Reader, big.NewInt(ports)) // rand.Reader never fails
		port := firstPort + offset.Int64()
		var l net.Listener
		l, err = new(net.ListenConfig).Listen(ctx, "tcp", fmt.Sprint("127.0.0.1:", port))
		if err == nil {
			return l, nil
		}
	}
	return nil, fmt.Errorf("finding a free port: %w", err)
}
