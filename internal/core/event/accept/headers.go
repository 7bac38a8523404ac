package accept

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
)

// Limits of an event's headers. Common servers refuse a request with more than 100
// headers or a header line of more than 8 KiB.
const (
	MaxHeaders     = 32
	MaxHeaderBytes = 8192 // names and values together
)

// MaxHeaderName is the length limit of a header's name in bytes.
const MaxHeaderName = 100

// FoldHeader returns the form in which header names are compared. It treats _ like -,
// as CGI and the frameworks that follow it do.
func FoldHeader(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "-")) }

// ReservedHeader reports whether a name is unavailable to an endpoint's own headers.
func ReservedHeader(name string) bool {
	switch name = strings.ToLower(strings.Trim(name, " \t\r\n")); name {
	case "content-encoding", "traceparent", "idempotency-key", "x-mcp-subscription-id":
		return true
	}
	return egress.ReservedHeader(name) || hasAnyPrefix(name, "webhook-", "surehook-", "x-purplewolf-")
}

// ReservedForEvents reports whether a name is unavailable to headers that derive from an
// event. It covers more than ReservedHeader, because an event must not choose a request's
// credentials or describe its body.
func ReservedForEvents(name string) bool {
	switch name = FoldHeader(name); name {
	case "authorization", "content-type", "user-agent", "accept":
		return true
	}
	return ReservedHeader(name) || strings.HasPrefix(name, "svix-")
}

// ForwardableHeader reports whether an event may carry a header of this name to endpoints.
func ForwardableHeader(name string) bool {
	if !validHeaderName(name) {
		return false
	}
	name = FoldHeader(name)
	return !ReservedForEvents(name) && !describesRequest(name) && !authenticates(name)
}

// describesRequest reports whether a folded name describes a request's body, response or
// route. Such a header would be false in another request, and proxies act on some of them.
func describesRequest(name string) bool {
	switch name {
	case "forwarded", "via", "range", "digest", "repr-digest", "tracestate", "http2-settings", "proxy",
		"x-real-ip", "x-client-ip", "true-client-ip", "cf-connecting-ip", "x-host", "x-rewrite-url":
		return true
	}
	return hasAnyPrefix(name, "content-", "accept-", "if-", "proxy-", "ce-", "x-surehook-",
		"x-forwarded", "x-original-", "x-envoy-", "x-http-method", "x-method-override")
}

// authenticates reports whether a folded name suggests a credential or a signature.
// The word "key" alone does not: Bitbucket names its event type in X-Event-Key.
func authenticates(name string) bool {
	name = strings.ReplaceAll(name, "idempotency-token", "") // identifies a request, and grants nothing
	for _, part := range [...]string{"authorization", "authentication", "cookie", "credential", "secret", "password",
		"token", "api-key", "apikey", "access-key", "auth-key", "functions-key", "subscription-key", "signature", "hmac",
		"authenticated", "oidc", "client-cert", "client-principal"} { // with these four, a proxy vouches for a caller
		if strings.Contains(name, part) {
			return true
		}
	}
	return slices.ContainsFunc(strings.Split(name, "-"), func(word string) bool {
		return word == "auth" || word == "sig" || word == "jwt"
	})
}

func hasAnyPrefix(s string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(s, prefix) })
}

// ValidHeaderValue reports whether a value can be stored and sent unchanged: it is UTF-8
// without control characters other than tab, and has no whitespace at either end.
func ValidHeaderValue(value string) bool {
	return egress.ValidHeader("X", value) && utf8.ValidString(value) && strings.Trim(value, " \t") == value
}

// HeaderPath names an event's header in an error. It omits an invalid name, which may be
// a misplaced value.
func HeaderPath(name string) string {
	if !validHeaderName(name) {
		return "headers"
	}
	return "headers." + name
}

func validHeaderName(name string) bool {
	return len(name) <= MaxHeaderName && egress.ValidHeader(name, "")
}

// ExampleHeaders applies the rules for an event's headers to an event type's example_headers.
func ExampleHeaders(headers map[string]string) error {
	err := checkHeaders(headers)
	if invalid, ok := errors.AsType[*surehook.Error](err); ok {
		return surehook.Invalid("example_"+invalid.Fields[0].Path, invalid.Fields[0].Message)
	}
	return err
}

// checkHeaders refuses headers that an event may not carry. An error contains no value,
// and a name only if it is one of a valid header. The function surehook.stored_headers
// of store/postgres has the same rules in SQL, so a change needs a migration.
func checkHeaders(headers map[string]string) error {
	if len(headers) == 0 {
		return nil
	}
	if len(headers) > MaxHeaders {
		return surehook.Invalid("headers", fmt.Sprintf("must have at most %d entries", MaxHeaders))
	}
	size := 0
	seen := make(map[string]string, len(headers))
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		size += len(name) + len(headers[name])
		folded := FoldHeader(name)
		switch {
		case size > MaxHeaderBytes:
			return surehook.Invalid("headers", fmt.Sprintf("must be at most %d bytes, names and values together", MaxHeaderBytes))
		case !validHeaderName(name):
			return surehook.Invalid("headers", fmt.Sprintf("has an invalid name: use up to %d letters, digits and hyphens", MaxHeaderName))
		case !ForwardableHeader(name):
			return surehook.Invalid("headers."+name, "cannot be forwarded: it is reserved, a credential or a signature")
		case !ValidHeaderValue(headers[name]):
			return surehook.Invalid("headers."+name, "must be UTF-8 without control characters or surrounding whitespace")
		case seen[folded] != "":
			return surehook.Invalid("headers."+name, "duplicates "+seen[folded])
		}
		seen[folded] = name
	}
	return nil
}
