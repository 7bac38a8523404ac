package mail

import (
	"errors"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
)

const maxGreetingBytes = 253 // of a DNS name

var hostName = regexp.MustCompile(`^(?i:[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*)$`)

// CheckGreeting accepts the names that RFC 5321 allows in EHLO.
func CheckGreeting(name string) error {
	if isHostName(name) || isAddressLiteral(name) {
		return nil
	}
	return errors.New("must be a host name such as webhooks.example.com, of at most 253 bytes, or an address such as [192.0.2.1] or [IPv6:2001:db8::1]")
}

// DefaultGreeting returns the host of the public URL if it is a fully qualified name,
// which many servers require. Otherwise it returns "". public may be nil.
func DefaultGreeting(public *url.URL) string {
	if public == nil {
		return ""
	}
	host := strings.TrimSuffix(public.Hostname(), ".")
	if isHostName(host) && strings.Contains(host, ".") {
		return host
	}
	return ""
}

func isHostName(name string) bool {
	if _, err := netip.ParseAddr(name); err == nil {
		return false
	}
	return len(name) <= maxGreetingBytes && hostName.MatchString(name)
}

func isAddressLiteral(name string) bool {
	text, isIPv6 := strings.CutPrefix(strings.Trim(name, "[]"), "IPv6:")
	address, err := netip.ParseAddr(text)
	if err != nil {
		return false
	}
	if isIPv6 {
		return address.Is6() && address.Zone() == "" && name == "[IPv6:"+text+"]"
	}
	return address.Is4() && name == "["+text+"]"
}
