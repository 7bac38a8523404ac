package credential

import (
	"cmp"
	"net/url"
	"strings"
)

// SameOrigin reports whether two valid URLs have the same scheme, host and port, so that
// a secret for one may be sent to the other.
func SameOrigin(a, b string) bool {
	first := origin(a)
	return first != "" && first == origin(b)
}

// origin returns a URL's scheme, host and port, or "" if it is invalid.
func origin(raw string) string {
	u, err := url.Parse(raw)
	if err != nil {
		return ""
	}
	port := cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
	return u.Scheme + " " + strings.ToLower(u.Hostname()) + " " + port
}
