package display

import (
	"cmp"
	"net"
	"net/netip"
	"net/url"
	"strings"

	"github.com/surehook/surehook/internal/core/text/shell"
)

// ListenCommand returns a command that receives and verifies the endpoint's requests. It is empty
// unless the URL is plain HTTP on the server's own machine, with a built-in profile. It asks for
// the signing secret, which so stays out of the shell's history and the process list.
func (e Endpoint) ListenCommand() string {
	if e.Destination != nil || e.CustomProfile() {
		return ""
	}
	address := loopbackAddress(e.URL)
	if address == "" {
		return ""
	}
	command := "printf 'Signing secret: '; read -r SUREHOOK_SECRET; export SUREHOOK_SECRET; surehook listen --addr " + shell.Arg(address)
	if e.Scheme() == "purple-wolf" {
		command += " --scheme purple-wolf"
	}
	return command
}

// loopbackAddress returns the address of a local http URL, or "".
func loopbackAddress(raw string) string {
	u, err := url.Parse(raw)
	if err != nil || u.Scheme != "http" {
		return ""
	}
	host := u.Hostname()
	if host == "localhost" || strings.HasSuffix(host, ".localhost") {
		host = "127.0.0.1"
	}
	ip, err := netip.ParseAddr(host)
	if err != nil || !ip.IsLoopback() {
		return ""
	}
	return net.JoinHostPort(ip.WithZone("").String(), cmp.Or(u.Port(), "80"))
}
