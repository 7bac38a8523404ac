package receiving

import (
	"context"
	"net"
	"strings"
	"time"
)

// localConnectTimeout limits connecting to an application, and then its TLS handshake.
const localConnectTimeout = 10 * time.Second

// dialApplication resolves localhost and its subdomains without a name server (RFC 6761),
// as the server and curl do.
func dialApplication(ctx context.Context, network, address string) (net.Conn, error) {
	dialer := net.Dialer{Timeout: localConnectTimeout}
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	if !strings.HasSuffix("."+strings.TrimSuffix(strings.ToLower(host), "."), ".localhost") {
		return dialer.DialContext(ctx, network, address)
	}
	conn, err := dialer.DialContext(ctx, network, net.JoinHostPort("127.0.0.1", port))
	if err == nil {
		return conn, nil
	}
	if conn, second := dialer.DialContext(ctx, network, net.JoinHostPort("::1", port)); second == nil {
		return conn, nil
	}
	return nil, err
}
