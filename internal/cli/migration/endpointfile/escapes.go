package endpointfile

import (
	"errors"
	"regexp"
	"strings"
)

const exportUnescaped = "export JSON with psql -At or mysql -N --raw"

var (
	// escape matches what mysql --batch and PostgreSQL's COPY write for a special character.
	escape   = regexp.MustCompile(`\\[\\0bfnrtv]`)
	unescape = strings.NewReplacer(`\\`, `\`, `\0`, "\x00", `\b`, "\b", `\f`, "\f", `\n`, "\n", `\r`, "\r", `\t`, "\t", `\v`, "\v")

	// escapedCSV matches what INTO OUTFILE writes for a backslash or a line break.
	escapedCSV = regexp.MustCompile(`\\[\\\n]`)
	// escapedJSON matches JSON's escapes after mysql --batch or COPY has doubled their backslashes.
	escapedJSON = regexp.MustCompile(`\\\\(\\\\|[bfnrt/]|u[0-9a-fA-F]{4})`)
)

// hasOtherBackslash reports whether text has a backslash outside the matches of escapes.
func hasOtherBackslash(text string, escapes *regexp.Regexp) bool {
	return strings.Contains(escapes.ReplaceAllString(text, ""), `\`)
}

// decodeEscapes reads a cell that mysql --batch or COPY wrote.
func decodeEscapes(c cell) (cell, error) {
	if c.text == `\N` || !strings.Contains(c.text, `\`) {
		return c, nil
	}
	if hasOtherBackslash(c.text, escape) {
		return c, errors.New("has a backslash that mysql --batch and COPY would have doubled; export it with one of them, or use --dialect text")
	}
	c.text = unescape.Replace(c.text)
	c.quoted = true // it is no null marker, whatever it now reads
	return c, nil
}

// escaping is what a row shows of whether a database client has added backslashes to CSV or
// JSON. Such a file is still valid, but has other values. The greatest value of a file decides.
type escaping int

const (
	noBackslashes escaping = iota
	maybeEscaped
	notEscaped
)

var errMaybeEscaped = errors.New("has backslashes that a database client may have added; " + exportUnescaped + ", or add --dialect text to keep them")

func escapingOf(text string, escapes *regexp.Regexp) escaping {
	switch {
	case !strings.Contains(text, `\`):
		return noBackslashes
	case hasOtherBackslash(text, escapes):
		return notEscaped
	}
	return maybeEscaped
}

func (c cell) escaping() escaping {
	switch {
	case c.quoted && strings.Contains(c.text, `"`): // it was doubled, and not escaped
		return notEscaped
	case c.text == `\N` && !c.quoted:
		return noBackslashes
	}
	return escapingOf(c.text, escapedCSV)
}
