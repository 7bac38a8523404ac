package credential

import (
	"html"
	"net/url"
	"slices"
	"strconv"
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
	for _, value := range values {
		values = append(values, escapedForms(value)...)
	}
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

func escapedForms(value string) []string {
	quoted := strconv.Quote(value)
	quoted = quoted[1 : len(quoted)-1]
	forms := []string{url.QueryEscape(value), html.EscapeString(value), quoted, strings.ReplaceAll(quoted, "/", `\/`),
		strings.ReplaceAll(quoted, "=", `\u003d`), strings.ReplaceAll(quoted, "+", `\u002B`)}
	return slices.DeleteFunc(forms, func(form string) bool { return form == value })
}

// pairValues returns the values of a list of name=value pairs.
func pairValues(list, separator string) (values []string) {
	for pair := range strings.SplitSeq(list, separator) {
		values = append(values, strings.Trim(pair[strings.IndexByte(pair, '=')+1:], ` "`))
	}
	return values
}

func urlValues(endpointURL string) []string {
	_, segments, query := splitURL(endpointURL)
	values := slices.DeleteFunc(segments, func(s string) bool { return !isToken(s) })
	values = append(values, pairValues(query, "&")...)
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
		case "cookie":
			values = append(values, pairValues(value, ";")...)
		default:
			_, withoutScheme, _ := strings.Cut(value, " ")
			values = append(values, value, withoutScheme)
			values = append(values, pairValues(withoutScheme, ",")...)
		}
	}
	return values
}
