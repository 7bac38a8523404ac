package endpoints

import (
	"cmp"
	"net"
	"net/netip"
	"net/url"
	"strings"
)

// listenPrompt asks for the signing secret, which keeps it out of the shell's history and the process list.
const listenPrompt = "printf 'Signing secret: '; read -r SUREHOOK_SECRET; export SUREHOOK_SECRET; "

// ListenCommand returns a command that receives the endpoint's requests. It is empty unless the
// URL is plain HTTP on the server's own machine, with a built-in profile.
func (p Page) ListenCommand() string {
	e := p.Endpoint
	if e.Destination != nil || e.CustomProfile() {
		return ""
	}
	address := loopbackAddress(e.URL)
	if address == "" {
		return ""
	}
	command := listenPrompt + "surehook listen --addr " + address
	if e.Scheme() == "purple-wolf" {
		command += " --scheme purple-wolf"
	}
	return command
}

// loopbackAddress returns the address of a local http URL as a shell word, or "".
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
	address := net.JoinHostPort(ip.WithZone("").String(), cmp.Or(u.Port(), "80"))
	if ip.Is6() {
		return "'" + address + "'" // a shell would expand the brackets
	}
	return address
}
