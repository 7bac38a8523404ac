package endpoints

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/text/parse"
)

// urlHint adds a hint about --allow-networks if the server refused an endpoint's URL
// for its private address.
func urlHint(ctx context.Context, err error, raw string) error {
	p, ok := errors.AsType[*client.Problem](err)
	if !ok || p.Status != 400 || len(p.Errors) == 0 || p.Errors[0].Path != "url" {
		return err
	}
	raw = parse.Trim(raw)
	anywhere := []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}
	if _, malformed := egress.NewGuard(anywhere, nil).ParseURL(raw); malformed != nil {
		return err // allowing a network would not help
	}
	network := private(ctx, raw)
	if network == "" {
		return err
	}
	// The server reports the first rule that the URL breaks, which may be the scheme. The cause comes first.
	const refusal = "the URL has a local or private address, which this server does not allow\n  the server said: %s"
	if strings.Contains(p.Error(), "--allow-networks") { // the server already allows networks, which must be kept
		return kit.Fail(kit.ExitUsage, "nothing was changed: add "+network+" to the server's --allow-networks", refusal, p.Error())
	}
	hint := "nothing was changed. For development, allow the address, and http:// with it, by restarting the server with:\n  surehook serve --allow-networks " + network
	return kit.Fail(kit.ExitUsage, hint, refusal, p.Error())
}

// private returns the network of a URL's host, or "" if the host is public. The server's
// error is only text, so the host is resolved again on this machine.
func private(ctx context.Context, raw string) string {
	u, err := url.Parse(raw)
	if err != nil || u.Hostname() == "" {
		return ""
	}
	host := strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")
	if a, err := netip.ParseAddr(host); err == nil {
		return network(a)
	}
	if host == "localhost" || strings.HasSuffix(host, ".localhost") {
		return "127.0.0.0/8,::1"
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	addrs, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // a host that does not resolve gets no hint
	for _, a := range addrs {
		if n := network(a.Unmap()); n != "" {
			return n
		}
	}
	return ""
}

// network returns the value of --allow-networks that permits an address, or "" if the
// address is public.
func network(a netip.Addr) string {
	switch {
	case egress.IsPublic(a):
		return ""
	case a.Is4() && a.IsLoopback():
		return "127.0.0.0/8"
	}
	return a.WithZone("").String()
}
