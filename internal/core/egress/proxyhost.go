package egress

import (
	"context"
	"net"
	"net/netip"
	"strconv"
)

// dialFunc opens a TCP connection to "host:port".
type dialFunc func(ctx context.Context, address string) (net.Conn, error)

// dialProxy connects to the operator's proxy, whose address the guard does not judge. Its
// name is resolved with search domains, and despite a silent name server.
func (d *dialer) dialProxy(ctx context.Context, address string) (net.Conn, error) {
	var direct net.Dialer
	host, service, _ := net.SplitHostPort(address) // an invalid address has no port
	port, err := strconv.ParseUint(service, 10, 16)
	if err != nil || net.ParseIP(host) != nil {
		return direct.DialContext(ctx, "tcp", address)
	}
	addrs, err := d.proxyNames.LookupNetIP(ctx, "ip", host)
	if notFound(err) { // the C library may know other sources of names
		return direct.DialContext(ctx, "tcp", address)
	}
	if err != nil {
		return nil, err
	}
	order := make([]netip.AddrPort, len(addrs))
	for i, addr := range addrs {
		order[i] = netip.AddrPortFrom(addr.Unmap(), uint16(port))
	}
	first := d.race(ctx, order, func(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
		return direct.DialContext(ctx, "tcp", to.String())
	})
	return first.nc, first.err
}
