package credential

import (
	"encoding/hex"
	"encoding/json"
	"html"
	"regexp"
	"strings"
)

const (
	escapeCharacters = `\&%+`
	// maxEscapeLayers covers, for example, a URL in an HTML page in a JSON string.
	maxEscapeLayers = 3
)

var (
	// escapeSequence matches one character as JSON, a string literal, a URL or HTML escapes it.
	escapeSequence = regexp.MustCompile(`\\u[dD][89abAB][[:xdigit:]]{2}\\u[[:xdigit:]]{4}|\\u[[:xdigit:]]{4}|(?:\\x|%)[[:xdigit:]]{2}|\\[[:punct:]]|&#?[[:alnum:]]{1,31};`)
	// cutEscape matches the start of an escape sequence at the end of an excerpt.
	cutEscape = regexp.MustCompile(`(?:\\[ux]?[[:xdigit:]]{0,3}|%[[:xdigit:]]?|&#?[[:alnum:]]{0,8})$`)
)

// redactEscaped hides the values that text contains in any mix of escapings. Receivers differ
// in which characters they escape, so it compares both sides without their escapes.
func (r Redactor) redactEscaped(text string) string {
	var plain *unescaped
	for _, value := range r {
		if !strings.Contains(text, firstRun(value)) {
			continue
		}
		if plain == nil {
			plain = unescape(text)
		}
		if hidden := plain.hide(text, unescape(value).text); hidden != text {
			text = hidden
			plain = nil
		}
	}
	return text
}

// firstRun returns the start of a value's first letters and digits, which escaping leaves alone.
func firstRun(value string) string {
	other := func(c rune) bool { return (c < '0' || c > '9') && (c < 'A' || c > 'Z') && (c < 'a' || c > 'z') }
	run := strings.TrimLeftFunc(value, other)
	if end := strings.IndexFunc(run, other); end >= 0 {
		run = run[:end]
	}
	return run[:min(len(run), minRedactedLength)]
}

// unescaped is a text without its escapes, and with spaces for plus signs.
type unescaped struct {
	text    string
	offsets []int // in the original, of each byte and of the end
}

func unescape(original string) *unescaped {
	u := &unescaped{text: original, offsets: make([]int, len(original)+1)}
	for i := range u.offsets {
		u.offsets[i] = i
	}
	for range maxEscapeLayers {
		u.removeLayer()
	}
	u.text = strings.ReplaceAll(u.text, "+", " ")
	return u
}

func (u *unescaped) removeLayer() {
	matches := escapeSequence.FindAllStringIndex(u.text, -1)
	if matches == nil {
		return
	}
	var text strings.Builder
	offsets := make([]int, 0, len(u.offsets))
	copied := 0
	for _, m := range matches {
		sequence := u.text[m[0]:m[1]]
		decoded := decodeEscape(sequence)
		if decoded == sequence {
			continue
		}
		text.WriteString(u.text[copied:m[0]])
		text.WriteString(decoded)
		offsets = append(offsets, u.offsets[copied:m[0]]...)
		for range len(decoded) {
			offsets = append(offsets, u.offsets[m[0]])
		}
		copied = m[1]
	}
	text.WriteString(u.text[copied:])
	u.text = text.String()
	offsets = append(offsets, u.offsets[copied:]...)
	u.offsets = offsets
}

// decodeEscape decodes a match of escapeSequence. It returns an unknown entity unchanged.
func decodeEscape(sequence string) string {
	switch {
	case sequence[0] == '&':
		return html.UnescapeString(sequence)
	case sequence[0] == '%', sequence[1] == 'x':
		b, _ := hex.DecodeString(sequence[len(sequence)-2:]) // the pattern admits only hex digits
		return string(b)
	case sequence[1] == 'u':
		var s string
		_ = json.Unmarshal([]byte(`"`+sequence+`"`), &s) // likewise
		return s
	}
	return sequence[1:]
}

// hide replaces the parts of the original that decode to value, or at its end to the start of value.
func (u *unescaped) hide(original, value string) string {
	if len(value) < minRedactedLength {
		return original
	}
	var out strings.Builder
	from := 0
	for {
		i := strings.Index(u.text[from:], value)
		if i < 0 {
			break
		}
		out.WriteString(original[u.offsets[from]:u.offsets[from+i]])
		out.WriteString(Hidden)
		from += i + len(value)
	}
	rest := u.text[from:]
	for _, tail := range []string{rest, cutEscape.ReplaceAllString(rest, "")} {
		if i := cutValueStart(tail, value); i >= 0 {
			return out.String() + original[u.offsets[from]:u.offsets[from+i]] + Hidden
		}
	}
	return out.String() + original[u.offsets[from]:]
}

// cutValueStart returns where the start of a value begins that ends an excerpt, or -1.
func cutValueStart(text, value string) int {
	for i := max(0, len(text)-len(value)); i <= len(text)-minRedactedLength; i++ {
		if strings.HasPrefix(value, text[i:]) {
			return i
		}
	}
	return -1
}
