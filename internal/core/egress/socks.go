package egress

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"net/url"

	"golang.org/x/net/proxy"
)

// socksDialer returns a function that connects to an address through a SOCKS5 proxy.
// The proxy never sees a host name, so it cannot resolve one to another address.
func socksDialer(u *url.URL, open dialFunc) (func(context.Context, netip.AddrPort) (net.Conn, error), error) {
	if u.Hostname() == "" {
		return nil, errors.New("egress: the proxy has no host")
	}
	var auth *proxy.Auth
	if u.User != nil {
		auth = &proxy.Auth{User: u.User.Username()}
		auth.Password, _ = u.User.Password()
		if auth.User == "" || len(auth.User) > 255 || len(auth.Password) > 255 {
			return nil, errors.New("egress: a SOCKS5 user must be 1 to 255 bytes, and the password at most 255 bytes")
		}
	}
	address := socksAddress(u)
	return func(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
		socket, err := open(ctx, address)
		if err != nil {
			return nil, &phaseError{"proxy", err}
		}
		stop := context.AfterFunc(ctx, func() { _ = socket.Close() })
		dialer, err := proxy.SOCKS5("tcp", address, auth, connected{socket})
		if err == nil {
			_, err = dialer.Dial("tcp", to.String())
		}
		if !stop() {
			return nil, ctx.Err()
		}
		if err != nil {
			_ = socket.Close()
			return nil, socksError(err)
		}
		return socket, nil // unwrapped, because the pool checks idle sockets directly
	}, nil
}

func socksAddress(u *url.URL) string { return net.JoinHostPort(u.Hostname(), or(u.Port(), "1080")) }

// socksError keeps only the innermost cause. The outer errors name the proxy's address.
func socksError(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return &phaseError{text: "the SOCKS5 proxy did not connect: " + printable(err.Error(), 100)}
}

// connected is a proxy.Dialer for a socket that is already open.
type connected struct{ socket net.Conn }

func (c connected) Dial(_, _ string) (net.Conn, error) { return c.socket, nil }
