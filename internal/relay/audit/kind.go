package audit

import (
	"bytes"
	"net/netip"
	"regexp"

	"github.com/tidwall/gjson"
)

// Kind says which of Traefik's logs a line is from.
type Kind uint8

// The kinds.
const (
	Unknown      Kind = iota
	CommonAccess      // the access log in its default format
	JSONAccess        // the access log as JSON
	TextDebug         // Traefik's own log as text, at DEBUG or TRACE
	Verbose           // any other line of Traefik's own log that is at INFO or below
	Severe            // Traefik's own log at WARN or above
	Kinds             // the number of kinds
)

// Advice for operators.
const (
	// SettingsAdvice says how to make Traefik write audit lines.
	SettingsAdvice = "audit lines are in Traefik's own log, not in its access log: " +
		"set log.level to INFO, and read the file in log.filePath or the container's output"
	// ForgeryAdvice applies to a source that has a line of a Forgeable kind.
	ForgeryAdvice = "Traefik does not escape line breaks in its default access log or its DEBUG text log, " +
		"so a client can add a forged audit line to this log: set accessLog.format and log.format to json, " +
		"or accept the risk with the source's allow_forgeable"
)

// Forgeable reports whether Traefik writes a request's line breaks into such lines. No
// reader can tell the lines that a client adds in this way from real ones.
func (k Kind) Forgeable() bool { return k == CommonAccess || k == TextDebug }

// MayBeForgeable is a quick test that every line of a Forgeable kind passes, also if it is
// escaped as a JSON string. An access line ends with its duration.
func MayBeForgeable(line []byte) bool {
	if len(line) == 0 || line[0] == '{' {
		return false
	}
	head := line[:min(len(line), 128)]
	tail := line[max(0, len(line)-len(`ms\r\n`)):]
	return bytes.Contains(tail, []byte("ms")) || bytes.Contains(head, []byte("DBG")) || bytes.Contains(head, []byte("TRC")) || startsAccessLine(head)
}

// startsAccessLine recognizes an access line by the text before its user name. That text
// precedes any line break of the client's, and so any line that the client adds.
func startsAccessLine(line []byte) bool {
	const longest = len("ffff:ffff:ffff:ffff:ffff:ffff:255.255.255.255 - ")
	host, _, found := bytes.Cut(line[:min(len(line), longest)], []byte(" - "))
	if !found {
		return false
	}
	_, err := netip.ParseAddr(string(host))
	return err == nil
}

var (
	commonAccess = regexp.MustCompile(` \[(?:\d\d/\w{3}/\d{4}(?::\d\d){3} [+-]\d{4}|-)\] "`) // - is a dropped field
	textLevel    = regexp.MustCompile(timestamp + ` (TRC|DBG|INF|WRN|ERR|FTL|PNC) `)
)

// Classify returns the kind of a line. It is much slower than Parse.
func Classify(line []byte) Kind {
	const headBytes = 512
	head := appendPlain(nil, line[:min(len(line), headBytes)])
	if start := bytes.Index(head, []byte(`{"`)); start >= 0 {
		head = head[:start]
	}
	if startsAccessLine(head) {
		return CommonAccess
	}
	if m := textLevel.FindSubmatch(head); m != nil {
		switch string(m[1]) {
		case "TRC", "DBG":
			return TextDebug
		case "INF":
			return Verbose
		}
		return Severe
	}
	if commonAccess.Match(head) {
		return CommonAccess
	}
	_, object, _ := bytes.Cut(line, []byte("{"))
	return classifyJSON("{" + string(object))
}

func classifyJSON(object string) Kind {
	if gjson.Get(object, "RequestMethod").Exists() || gjson.Get(object, "DownstreamStatus").Exists() {
		return JSONAccess
	}
	switch gjson.Get(object, "level").Str {
	case "trace", "debug", "info":
		return Verbose
	case "warn", "error", "fatal", "panic":
		return Severe
	}
	return Unknown
}
