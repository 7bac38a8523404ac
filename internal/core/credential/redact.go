package credential

import (
	"net/url"
	"slices"
	"strings"
)

// minRedactedLength keeps values such as "1" or "true" from garbling a response.
const minRedactedLength = 6

// Redact removes an endpoint's credentials from a receiver's text. Error pages and
// redirects often repeat the request's path or headers.
func Redact(text, endpointURL string, headers map[string]string) string {
	if text == "" {
		return ""
	}
	values := append(urlValues(endpointURL), headerValues(headers)...)
	slices.SortFunc(values, func(a, b string) int { return len(b) - len(a) })
	for _, value := range values {
		if len(value) < minRedactedLength || strings.Contains(Hidden, value) {
			continue
		}
		text = strings.ReplaceAll(text, value, Hidden)
		// The text is an excerpt, so it may end within a value.
		if i := strings.LastIndex(text, value[:minRedactedLength]); i >= 0 && strings.HasPrefix(value, text[i:]) {
			text = text[:i] + Hidden
		}
	}
	return text
}

func urlValues(endpointURL string) []string {
	_, segments, query := splitURL(endpointURL)
	values := slices.DeleteFunc(segments, func(s string) bool { return !isToken(s) })
	for parameter := range strings.SplitSeq(query, "&") {
		values = append(values, parameter[strings.IndexByte(parameter, '=')+1:])
	}
	for _, value := range values {
		if decoded, err := url.PathUnescape(value); err == nil && decoded != value {
			values = append(values, decoded)
		}
	}
	return values
}

func headerValues(headers map[string]string) []string {
	var values []string
	for name, value := range headers {
		switch strings.ToLower(name) {
		case "accept", "content-type", "user-agent":
		default:
			_, withoutScheme, _ := strings.Cut(value, " ")
			values = append(values, value, withoutScheme)
		}
	}
	return values
}
