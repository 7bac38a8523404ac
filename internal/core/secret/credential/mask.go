// Package credential protects the credentials that receivers put in an endpoint's
// URL and headers: header values, the query, and path segments that look like
// tokens. It masks them for display, removes them from recorded responses, and
// seals them for storage.
package credential

import (
	"regexp"
	"strings"
)

// Hidden replaces a credential in displayed text.
const Hidden = "[hidden]"

const (
	minTokenLength  = 12 // shorter path segments are never tokens
	maxPhraseLength = 39 // longer path segments always are
)

// phrase matches a path segment that a person named, such as "order-events-v2" or
// "handleStripeWebhook.php".
var phrase = func() *regexp.Regexp {
	const word = `([A-Za-z][a-z]{1,14}([A-Z][a-z]{2,14})*[0-9]{0,2}|v?[0-9]{1,8})`
	return regexp.MustCompile(`^` + word + `([-_.]` + word + `)*$`)
}()

func isToken(segment string) bool {
	return len(segment) >= minTokenLength && (len(segment) > maxPhraseLength || !phrase.MatchString(segment))
}

// splitURL splits a canonical URL, which has neither user information nor a
// fragment. The first segment is the empty one before the path's leading slash.
func splitURL(url string) (origin string, segments []string, query string) {
	origin, query, _ = strings.Cut(url, "?")
	_, rest, _ := strings.Cut(origin, "://")
	if i := strings.IndexByte(rest, '/'); i >= 0 {
		origin, segments = strings.TrimSuffix(origin, rest[i:]), strings.Split(rest[i:], "/")
	}
	return origin, segments, query
}

// MaskURL replaces the query and the token-like path segments of a canonical or
// sealed URL with Hidden.
func MaskURL(url string) string {
	if masked, _, sealed := strings.Cut(url, urlMarker); sealed {
		return masked
	}
	origin, segments, query := splitURL(url)
	for i, segment := range segments {
		if isToken(segment) {
			segments[i] = Hidden
		}
	}
	masked := origin + strings.Join(segments, "/")
	switch {
	case query != "":
		return masked + "?" + Hidden
	case strings.HasSuffix(url, "?"):
		return masked + "?"
	}
	return masked
}

// Display returns an endpoint's URL and headers for a reader. Credentials are
// masked unless reveal is set. A value that could not be unsealed is always masked.
func Display(url string, headers map[string]string, reveal bool) (string, map[string]string) {
	if !reveal || strings.Contains(url, urlMarker) {
		url = MaskURL(url)
	}
	if headers == nil {
		return url, nil
	}
	shown := make(map[string]string, len(headers))
	for name, value := range headers {
		if !reveal || strings.HasPrefix(value, headerMarker) {
			value = Hidden
		}
		shown[name] = value
	}
	return url, shown
}
