// Package parse reads the values that people type or paste: durations, times, sizes
// and choices. It accepts common unambiguous spellings and refuses ambiguous ones with
// an error that names the fix. Errors read as a predicate ("must be ...") for the
// caller to put after the name of the field, and never quote the input.
package parse

import (
	"errors"
	"strings"
	"unicode"
)

// maxLength bounds the text of a duration, time or size, in bytes.
const maxLength = 100

// Trim removes surrounding white space and the invisible characters that copying from
// a page or a chat adds: zero-width spaces, direction marks and byte order marks.
func Trim(s string) string { return strings.TrimFunc(s, IsBlank) }

// IsBlank reports whether Trim removes r.
func IsBlank(r rune) bool {
	// Format characters above U+FFFF are the tags that end some flag emoji.
	return unicode.IsSpace(r) || r <= 0xffff && unicode.Is(unicode.Cf, r)
}

// Choice returns the choice that s names, ignoring letter case and surrounding space.
func Choice(s string, choices ...string) (string, error) {
	s = Trim(s)
	for _, choice := range choices {
		if strings.EqualFold(s, choice) {
			return choice, nil
		}
	}
	return "", errors.New("must be " + strings.Join(choices, " or "))
}

// Bool parses true/false, yes/no, on/off, t/f and 1/0 in any letter case.
func Bool(s string) (bool, error) {
	switch strings.ToLower(Trim(s)) {
	case "true", "t", "1", "yes", "on":
		return true, nil
	case "false", "f", "0", "no", "off":
		return false, nil
	}
	return false, errors.New("must be true or false")
}

// singleSpaced trims s and replaces each run of blank characters with one space.
func singleSpaced(s string) string { return strings.Join(strings.FieldsFunc(s, IsBlank), " ") }

// Closest returns the known name that is at most two edits away from name, or "".
func Closest(name string, known []string) string {
	best, least := "", 3
	for _, k := range known {
		if max(len(name)-len(k), len(k)-len(name)) >= least {
			continue // the lengths alone differ by too many edits
		}
		if n := editDistance(name, k); n < least {
			best, least = k, n
		}
	}
	return best
}

func editDistance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		corner := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := corner
			if a[i] != b[j] {
				cost++
			}
			corner = row[j+1]
			row[j+1] = min(cost, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
