// Package format checks strings against the formats of JSON Schema. It has only the formats
// for which the jsonschema library fails cases of the JSON Schema Test Suite, or has no check.
package format

import (
	"net/netip"
	"regexp"
	"strings"
)

// Checks has a function for each format name. Each takes linear time.
var Checks = map[string]func(string) bool{
	"ipv4":          isIPv4,
	"hostname":      isHostname,
	"idn-hostname":  isIDNHostname,
	"email":         func(s string) bool { return isEmail(s, false) },
	"idn-email":     func(s string) bool { return isEmail(s, true) },
	"uri":           func(s string) bool { return hasScheme(s) && uri.isReference(s) },
	"uri-reference": uri.isReference,
	"iri":           func(s string) bool { return hasScheme(s) && iri.isReference(s) },
	"iri-reference": iri.isReference,
	"uri-template":  isURITemplate,
}

// isIPv4 checks the dotted quad of RFC 2673, without leading zeros.
func isIPv4(s string) bool {
	addr, err := netip.ParseAddr(s)
	if err != nil {
		return false
	}
	return addr.Is4()
}

func isIPv6(s string) bool {
	addr, err := netip.ParseAddr(s)
	if err != nil {
		return false
	}
	return addr.Is6() && addr.Zone() == ""
}

// Limits of RFC 5321, in bytes.
const (
	maxMailbox   = 254
	maxLocalPart = 64
)

// localPartSyntax is Dot-string or Quoted-string of RFC 5321, with the characters beyond ASCII that RFC 6531 adds.
var localPartSyntax = func() *regexp.Regexp {
	const atom = "[-\\w!#$%&'*+/=?^`{|}~[:^ascii:]]+"
	return regexp.MustCompile(`^(?:` + atom + `(?:\.` + atom + `)*|"(?:[ !#-\[\]-~[:^ascii:]]|\\[ -~])*")$`)
}()

// isEmail checks Mailbox of RFC 5321, or of RFC 6531 if international is true.
func isEmail(s string, international bool) bool {
	at := strings.LastIndexByte(s, '@')
	if at < 0 || at > maxLocalPart || len(s) > maxMailbox {
		return false
	}
	if !international && !isASCII(s) {
		return false
	}
	if !localPartSyntax.MatchString(s[:at]) {
		return false
	}
	domain := s[at+1:]
	if literal, ok := bracketed(domain); ok {
		const tag = "ipv6:"
		if address, ok := strings.CutPrefix(strings.ToLower(literal), tag); ok {
			return isIPv6(address)
		}
		return isIPv4(literal)
	}
	if isASCII(domain) {
		return isLDHName(domain)
	}
	return isIDNHostname(normalize(domain))
}

func bracketed(s string) (inner string, ok bool) {
	inner, ok = strings.CutPrefix(s, "[")
	if !ok {
		return "", false
	}
	return strings.CutSuffix(inner, "]")
}

func isASCII(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r > 0x7f })
}
