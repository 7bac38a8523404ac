package egress

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
)

var (
	errProxySilent = errors.New("the egress proxy accepts connections, but does not respond")
	errProxyCloses = errors.New("the egress proxy closes connections without a valid response")
	errProxyLogin  = errors.New("the egress proxy refuses the login; check the user and password in --egress-proxy")
)

// tunnelError marks a CONNECT request that got no response, or a demand for a login.
type tunnelError struct{ error }

func (e *tunnelError) Unwrap() error { return e.error }

// demandsLogin needs the challenge too, because Smokescreen refuses a host with a bare 407.
func demandsLogin(resp *http.Response) bool {
	return resp.StatusCode == http.StatusProxyAuthRequired && resp.Header.Get("Proxy-Authenticate") != ""
}

// check accepts any reaction, because a working proxy may hang up on a request that names no target.
func (p *proxyDialer) check(ctx context.Context) error {
	if err := p.greet(ctx); !errors.Is(err, errProxyCloses) {
		return err
	}
	return nil
}

// checkTunnels also asks for a tunnel to a host that does not exist. A working proxy refuses that
// host, or takes its time to look it up.
func (p *proxyDialer) checkTunnels(ctx context.Context) error {
	greeting := p.greet(ctx)
	if greeting != nil && !errors.Is(greeting, errProxyCloses) {
		return greeting
	}
	reply, err := p.ask(ctx, p.connectRequest(checkDomain+":443"))
	switch {
	case reply.demandsLogin:
		return errProxyLogin
	case reply.forbidden && p.logins.isRefused(): // an allowlist may come before the login
		return errProxyLogin
	case errors.Is(err, errProxyCloses):
		return greeting
	}
	return nil
}

func (p *proxyDialer) greet(ctx context.Context) error {
	_, err := p.ask(ctx, "OPTIONS * HTTP/1.1\r\nHost: "+p.addr+"\r\nConnection: close\r\n\r\n")
	return err
}

// proxyReply is what a check needs to know of a response.
type proxyReply struct{ demandsLogin, forbidden bool }

// ask sends a request on a new connection.
func (p *proxyDialer) ask(ctx context.Context, request string) (reply proxyReply, err error) {
	err = withProxy(ctx, p.open, p.addr, func(nc net.Conn) error {
		if p.useTLS != nil {
			tc := tls.Client(nc, p.useTLS())
			if err := tc.HandshakeContext(ctx); err != nil {
				return fmt.Errorf("TLS with the egress proxy: %w", err)
			}
			nc = tc
		}
		_, _ = io.WriteString(nc, request) // only the read has the reason for a failure
		head := bufio.NewReader(io.LimitReader(nc, 32<<10))
		resp, err := http.ReadResponse(head, nil) //nolint:bodyclose // closing would read on; withProxy closes the connection
		if err != nil {
			return noResponse(err)
		}
		reply = proxyReply{demandsLogin: demandsLogin(resp), forbidden: resp.StatusCode == http.StatusForbidden}
		return nil
	})
	return reply, err
}

// socksCheck goes through the steps of RFC 1928 and RFC 1929 that come before a target is named.
func socksCheck(u *url.URL, open dialFunc) func(context.Context) error {
	const noLogin, passwordLogin, succeeded = 0, 2, 0
	handshake := func(nc net.Conn) error {
		method, err := socksStep(nc, []byte{5, 2, noLogin, passwordLogin})
		if err != nil || method == noLogin {
			return err
		}
		if method != passwordLogin || u.User == nil {
			return errProxyLogin
		}
		password, _ := u.User.Password()
		login := []byte{1}
		for _, field := range []string{u.User.Username(), password} {
			login = append(login, byte(len(field))) // socksDialer has checked the length
			login = append(login, field...)
		}
		if status, err := socksStep(nc, login); err != nil || status == succeeded {
			return err
		}
		return errProxyLogin
	}
	return func(ctx context.Context) error { return withProxy(ctx, open, socksAddress(u), handshake) }
}

// socksStep sends a message, and returns the byte that follows the version in its reply.
func socksStep(nc net.Conn, message []byte) (byte, error) {
	_, _ = nc.Write(message) // the read fails too
	var reply [2]byte
	if _, err := io.ReadFull(nc, reply[:]); err != nil {
		return 0, noResponse(err)
	}
	return reply[1], nil
}

// withProxy runs f on a new connection, whose reads and writes fail when ctx ends.
func withProxy(ctx context.Context, open dialFunc, address string, f func(net.Conn) error) error {
	nc, err := open(ctx, address)
	if err != nil {
		return fmt.Errorf("connecting to the egress proxy: %w", err)
	}
	defer func() { _ = nc.Close() }()
	defer context.AfterFunc(ctx, func() { _ = nc.SetDeadline(longAgo) })()
	return f(nc)
}

// noResponse describes a failed read from a proxy.
func noResponse(err error) error {
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return errProxySilent
	case isTLSError(err): // TLS 1.3 refuses a client certificate after the handshake
		return fmt.Errorf("TLS with the egress proxy: %w", err)
	}
	return errProxyCloses
}
