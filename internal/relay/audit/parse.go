package audit

import (
	"bytes"
	"encoding/json"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/core/text/rawjson"
)

// Verdict is what a line turned out to be.
type Verdict uint8

// The verdicts.
const (
	Foreign   Verdict = iota // something else's line: most are
	Audit                    // an audit line
	Malformed                // meant to be one, but cut off or broken
	Rejected                 // has an audit object in a place where a request could have put it
)

// Parser reads lines. It keeps a buffer, so each goroutine has its own; the zero
// value is ready.
type Parser struct {
	Prefix *Prefix // required before every audit line; may be nil

	plain []byte // a line without its colours
}

// Parse reads a line, which it doesn't keep, and fills in what the line says of
// an event when the verdict is Audit. An audit line is a header, a JSON object, and
// key=value pairs; terminal colors are ignored. In Traefik's JSON format, the object
// is the line's message.
func (p *Parser) Parse(line []byte, ev *Event) Verdict {
	if !marked(line) { // nearly every line
		return Foreign
	}
	if bytes.IndexByte(line, escape) >= 0 {
		p.plain = appendPlain(p.plain[:0], line)
		line = p.plain
	}
	line, prefixed := p.Prefix.cut(line)
	start := bytes.IndexByte(line, '{')
	if !prefixed || start < 0 || !header.Match(line[:start]) {
		return misplaced(line)
	}
	text := line[start:]
	verdict := ev.takeMessage(text)
	if verdict == Rejected && jsonHeader.Match(line[:start]) {
		return ev.takeEntry(text)
	}
	return verdict
}

// takeEntry reads a line of Traefik's JSON format.
func (ev *Event) takeEntry(entry []byte) Verdict {
	if !validJSON(entry) {
		return Rejected
	}
	members := gjson.ParseBytes(entry)
	var level, message, middleware, router, entryPoint string
	members.ForEach(func(k, v gjson.Result) bool { // Traefik repeats names; the last is innermost
		switch k.Str {
		case "level":
			level = v.Str
		case "message":
			message = v.Str
		case "middlewareName":
			middleware = v.Str
		case "routerName":
			router = v.Str
		case "entryPointName":
			entryPoint = v.Str
		}
		return true
	})
	start := strings.IndexByte(message, '{')
	if level == "" || start < 0 || !messageHeader.MatchString(message[:start]) {
		return Rejected
	}
	verdict := ev.takeMessage([]byte(message[start:]))
	first(&ev.Middleware, middleware, true)
	first(&ev.Router, router, true)
	first(&ev.EntryPoint, entryPoint, false)
	return verdict
}

// takeMessage reads text that starts with an object.
func (ev *Event) takeMessage(text []byte) Verdict {
	n := balanced(text)
	if n == 0 {
		return broken(text)
	}
	object, rest := text[:n], text[n:]
	if !ev.takePairs(rest) {
		return misplaced(text)
	}
	if !utf8.Valid(object) || !validJSON(object) {
		return broken(object)
	}
	if ev.take(object) {
		return Audit
	}
	if gjson.GetBytes(object, mark).Exists() { // an action that is not relayed
		return Foreign
	}
	return misplaced(text)
}

// member matches the mark as a member's name, however often its quote was escaped.
var member = regexp.MustCompile(mark + `\\*"\s*:`)

// misplaced classifies text that is not an audit line.
func misplaced(text []byte) Verdict {
	if i := bytes.Index(text, []byte(mark)); i >= 0 && member.Match(text[i:]) {
		return Rejected
	}
	return Foreign
}

// broken judges an object that is none: one with the mark was meant to be an
// audit line's.
func broken(object []byte) Verdict {
	if Mentions(object) {
		return Malformed
	}
	return Foreign
}

// balanced gives the length of the object at the start of b; 0: it doesn't end.
// Braces in strings don't count.
func balanced(b []byte) int {
	depth := 0
	for i := 0; i < len(b); i++ {
		switch b[i] {
		case '{':
			depth++
		case '}':
			if depth--; depth == 0 {
				return i + 1
			}
		case '"':
			end, closed := rawjson.StringEnd(b, i)
			if !closed {
				return 0
			}
			i = end - 1
		}
	}
	return 0
}

// validJSON is as the engine's own check: gjson is several times faster but
// recurses, so it gets only what can't nest deeply.
func validJSON(b []byte) bool {
	if len(b) <= 8<<10 {
		return gjson.ValidBytes(b)
	}
	return json.Valid(b)
}

// take reads a valid object, and tells whether it is an audit line's. Where a
// name comes twice the last one counts, as with most readers of JSON.
func (ev *Event) take(object []byte) bool {
	has := false
	var action, rule, severity, would, labels gjson.Result
	gjson.ParseBytes(object).ForEach(func(k, v gjson.Result) bool {
		switch k.Str {
		case mark:
			has, would = true, v
		case "action":
			action = v
		case "blocked_rule":
			rule = v
		case "blocked_severity":
			severity = v
		case "labels":
			labels = v
		}
		return true
	})
	if a := Action(action.Str); !has || action.Type != gjson.String || a != Block && a != Allow {
		return false
	}
	ev.JSON = bytes.Clone(object)
	ev.Action, ev.Rule = Action(action.Str), rule.Str
	ev.Severity, _ = ParseSeverity(severity.Str) // an unknown one is none
	ev.WouldBlock, ev.Labels = nil, nil
	if would.IsArray() {
		would.ForEach(func(_, v gjson.Result) bool {
			if v.Type == gjson.String {
				ev.WouldBlock = append(ev.WouldBlock, v.Str)
			}
			return true
		})
	}
	if labels.IsObject() {
		ev.takeLabels(labels)
	}
	return true
}

// takeLabels takes the labels that keep the rules. The others stay where they
// are, in the object.
func (ev *Event) takeLabels(labels gjson.Result) {
	size := 0
	labels.ForEach(func(k, v gjson.Result) bool {
		key, value := k.Str, v.Str
		if v.Type != gjson.String || CheckLabel(key, value) != nil {
			return true
		}
		old, had := ev.Labels[key]
		grown := size + len(value) - len(old)
		if !had {
			grown += len(key)
		}
		if grown > MaxLabelBytes || !had && len(ev.Labels) == MaxLabels {
			return true
		}
		if ev.Labels == nil {
			ev.Labels = make(map[string]string, 8)
		}
		ev.Labels[key], size = value, grown
		return true
	})
}

// takePairs reads the text after the object, and reports whether it consists only of
// key=value pairs. The end of an access log line never does.
func (ev *Event) takePairs(rest []byte) bool {
	ev.Middleware, ev.Router, ev.EntryPoint = "", "", ""
	for len(bytes.TrimSpace(rest)) > 0 {
		key, value, more, ok := pair(rest)
		if !ok {
			return false
		}
		rest = more
		switch key {
		case "middlewareName":
			first(&ev.Middleware, value, true)
		case "routerName":
			first(&ev.Router, value, true)
		case "entryPointName":
			first(&ev.EntryPoint, value, false)
		}
	}
	return true
}

// first keeps a value unless there is one, without its provider: strict@file is
// strict.
func first(to *string, value string, cut bool) {
	if cut {
		value, _, _ = strings.Cut(value, "@")
	}
	if *to == "" {
		*to = strings.ToValidUTF8(value, "\uFFFD")
	}
}

// pair reads white space and the key=value after it. The value may be quoted.
func pair(b []byte) (key, value string, rest []byte, ok bool) {
	word := bytes.TrimLeftFunc(b, unicode.IsSpace)
	k, v, found := bytes.Cut(word, []byte("="))
	if len(word) == len(b) || !found || len(k) == 0 || bytes.ContainsFunc(k, notInKey) {
		return "", "", nil, false
	}
	if len(v) > 0 && v[0] == '"' {
		n, _ := rawjson.StringEnd(v, 0)
		unquoted, err := strconv.Unquote(string(v[:n]))
		return string(k), unquoted, v[n:], err == nil
	}
	end := bytes.IndexFunc(v, unicode.IsSpace)
	if end < 0 {
		end = len(v)
	}
	return string(k), string(bytes.Trim(v[:end], `"'`)), v[end:], true
}

func notInKey(r rune) bool {
	return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("_.-", r)
}
