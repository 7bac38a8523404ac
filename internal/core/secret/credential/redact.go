package credential

import (
	"fmt"
	"html"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
)

// minRedactedLength keeps values such as "1" or "true" from garbling a response.
const minRedactedLength = 6

// Redact removes an endpoint's credentials from a receiver's text. Error pages and
// redirects often repeat the request's path or headers.
func Redact(text, endpointURL string, headers map[string]string) string {
	if text == "" {
		return ""
	}
	return NewRedactor(endpointURL, headers).Redact(text)
}

// Redactor holds one endpoint's credentials and their escaped forms, longest first.
type Redactor []string

// NewRedactor prepares Redact for repeated use, with any additional secrets.
func NewRedactor(endpointURL string, headers map[string]string, secrets ...string) Redactor {
	values := slices.Concat(urlValues(endpointURL), headerValues(headers), secrets)
	for _, value := range values {
		values = append(values, escapedForms(value)...)
	}
	slices.SortFunc(values, func(a, b string) int { return len(b) - len(a) })
	return slices.DeleteFunc(slices.Compact(values), func(value string) bool {
		return len(value) < minRedactedLength || strings.Contains(Hidden, value)
	})
}

// Redact replaces the credentials in text with Hidden.
func (r Redactor) Redact(text string) string {
	if strings.ContainsAny(text, escapeCharacters) {
		text = r.redactEscaped(text)
	}
	for _, value := range r {
		if !strings.Contains(text, value[:minRedactedLength]) {
			continue
		}
		text = strings.ReplaceAll(text, value, Hidden)
		if i := cutValueStart(text, value); i >= 0 {
			text = text[:i] + Hidden
		}
	}
	return text
}

// RedactSignature removes an encoded signature from a receiver's text.
func RedactSignature(text, signature string) string {
	if len(text) < minRedactedLength {
		return text
	}
	// Escaping changes only punctuation, so every form contains the longest run without it.
	longest := ""
	for run := range strings.FieldsFuncSeq(signature, func(c rune) bool { return c == '+' || c == '/' || c == '=' }) {
		if len(run) > len(longest) {
			longest = run
		}
	}
	if !strings.Contains(text, longest) {
		return Redactor{signature}.Redact(text) // an excerpt may end within the signature
	}
	text = append(Redactor(escapedForms(signature)), signature).Redact(text)
	if len(longest) < minRedactedLength {
		return text
	}
	return strings.ReplaceAll(text, longest, Hidden) // in case of an unknown escaping
}

func escapedForms(value string) []string {
	quoted := strconv.Quote(value)
	quoted = quoted[1 : len(quoted)-1]
	forms := []string{url.QueryEscape(value), html.EscapeString(value), quoted, strings.ReplaceAll(quoted, "/", `\/`),
		strings.ReplaceAll(quoted, "=", `\u003d`), strings.ReplaceAll(quoted, "+", `\u002B`)}
	if strings.ContainsFunc(value, func(r rune) bool { return r > unicode.MaxASCII }) {
		forms = append(forms, nonASCIIForms(value)...)
	}
	return slices.DeleteFunc(forms, func(form string) bool { return form == value })
}

// nonASCIIForms covers two habits of receivers: reading a header's bytes as Latin-1, and
// writing JSON with only ASCII.
func nonASCIIForms(value string) []string {
	latin1 := make([]rune, len(value))
	for i := range len(value) {
		latin1[i] = rune(value[i])
	}
	forms := []string{string(latin1)}
	for _, text := range [][]rune{[]rune(value), latin1} {
		forms = append(forms, asciiJSON(text, `\u%04x`), asciiJSON(text, `\u%04X`))
	}
	return forms
}

func asciiJSON(text []rune, escape string) string {
	var b strings.Builder
	for _, unit := range utf16.Encode(text) {
		switch {
		case unit > unicode.MaxASCII:
			fmt.Fprintf(&b, escape, unit)
		case unit == '"' || unit == '\\':
			b.WriteString(`\` + string(rune(unit)))
		default:
			b.WriteRune(rune(unit))
		}
	}
	return b.String()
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
