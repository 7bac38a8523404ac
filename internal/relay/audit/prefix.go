package audit

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

const (
	timestamp = `\d{4}[-/]\d\d[-/]\d\d[T ]\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z|[+-]\d\d:?\d\d)?`
	level     = `TRC|DBG|INF|WRN|ERR|FTL|PNC|TRACE|DEBUG|INFO|WARN|ERROR`
	goLogTime = `\d{4}/\d\d/\d\d \d\d:\d\d:\d\d ` // starts the message of a plugin that uses Go's log package
	caller    = `[\w./@+~!-]+:\d+ >`
)

// The second timestamp is for docker logs -t and kubectl logs --timestamps.
const timestamps = `^\x{feff}?[ \t]*(?:` + timestamp + `[ \t]+){0,2}`

var (
	// header matches the text that may precede an audit object. None of it can come from a request.
	header = regexp.MustCompile(timestamps + `(?:(?:` + level + `)[ \t]+)?(?:` + caller + ` )?(?:` + goLogTime + `)?$`)
	// messageHeader matches the text that may precede an audit object in a JSON line's message.
	messageHeader = regexp.MustCompile(`^(?:` + goLogTime + `)?$`)
	// jsonHeader matches the text that may precede a line of Traefik's JSON format.
	jsonHeader = regexp.MustCompile(timestamps + `$`)
)

const maxPrefix = 128 // bytes of a template

// Prefix matches the text that another program, such as syslog, puts before every
// line. It is a template rather than a regular expression, so that it has a fixed
// number of words and cannot extend over the text of a request.
type Prefix struct {
	pattern *regexp.Regexp
}

// ParsePrefix compiles a template. A * stands for one word without quotes or braces,
// a space for one or more spaces, and any other character for itself.
func ParsePrefix(template string) (*Prefix, error) {
	switch {
	case len(template) > maxPrefix:
		return nil, fmt.Errorf("must be at most %d bytes", maxPrefix)
	case strings.ContainsAny(template, `{}"\^$`) || strings.HasPrefix(template, ".*"):
		return nil, errors.New(`is not a regular expression: write * for each word that varies, as in "* | ", and none of { } " \ ^ $`)
	case strings.Trim(template, "* ") == "":
		return nil, errors.New(`must include the prefix's fixed text, such as the bar in "* | "`)
	}
	pattern := regexp.QuoteMeta(strings.Join(strings.Fields(template), " "))
	pattern = strings.ReplaceAll(pattern, " ", " +")
	pattern = strings.ReplaceAll(pattern, `\*`, `[\w.:/@+<>\[\]-]+`)
	compiled, err := regexp.Compile(`^\x{feff}? *` + pattern + ` *`)
	if err != nil {
		return nil, errors.New("must be UTF-8 text")
	}
	return &Prefix{pattern: compiled}, nil
}

// cut removes the prefix and reports whether the line has it. Every line has a nil prefix.
func (p *Prefix) cut(line []byte) (rest []byte, ok bool) {
	if p == nil {
		return line, true
	}
	match := p.pattern.FindIndex(line)
	if match == nil {
		return line, false
	}
	return line[match[1]:], true
}
