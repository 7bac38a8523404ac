package source

import (
	"bytes"
	"encoding/json"
)

// wrapper is the format in which a container runtime stored a line.
type wrapper uint8

const (
	unwrapped wrapper = iota
	docker            // {"log":"TEXT\n","stream":"stdout","time":"…"}; a piece has no \n
	cri               // TIME stdout F TEXT; a piece has P for F
	damaged           // starts like a Docker record, but is not one
)

// The streams of a container, as indexes.
const (
	stdout = iota
	stderr
	streams
)

// record is one line of a log file: a line of text, or a piece of one.
type record struct {
	text    []byte // still escaped, in a Docker record
	wrapper wrapper
	stream  uint8
	partial bool // the stream's next record continues the text

	trailer int // bytes after the text of the last Docker record
}

const dockerStart = `{"log":`

// unwrap takes a line apart. It runs for every line, so it neither decodes nor copies.
func (r *record) unwrap(line []byte) {
	r.text = line
	r.wrapper = unwrapped
	switch {
	case len(line) < len(dockerStart):
	case string(line[:len(dockerStart)]) == dockerStart:
		r.unwrapDocker(line[len(dockerStart):])
	case len(line) >= len("2006-01-02T15:04:05Z stdout F") && line[4] == '-' && line[10] == 'T':
		r.unwrapCRI(line)
	}
}

func (r *record) unwrapCRI(line []byte) {
	rest := line[bytes.IndexByte(line, ' ')+1:]
	if len(rest) < len("stdout F") {
		return
	}
	switch string(rest[:len("stdout ")]) {
	case "stdout ":
		r.stream = stdout
	case "stderr ":
		r.stream = stderr
	default:
		return
	}
	rest = rest[len("stdout "):]
	if rest[0] != 'F' && rest[0] != 'P' {
		return
	}
	text := rest[1:]
	if len(text) > 0 && text[0] == ':' { // the format reserves room for further tags
		text = text[max(bytes.IndexByte(text, ' '), 0):]
	}
	if len(text) > 0 && text[0] != ' ' {
		return
	}
	r.wrapper = cri
	r.partial = rest[0] == 'P'
	r.text = text[min(1, len(text)):]
}

// unwrapDocker reads what follows dockerStart.
func (r *record) unwrapDocker(rest []byte) {
	r.wrapper = damaged
	rest = bytes.TrimSpace(rest)
	if len(rest) == 0 || rest[0] != '"' || rest[len(rest)-1] != '}' {
		return
	}
	// The members after the text seldom change their length, which saves a search.
	const usual = `","stream":"stdout"`
	r.stream = stdout
	end := len(rest) - r.trailer
	if end < 1 || r.trailer < len(usual) || string(rest[end:end+len(usual)]) != usual {
		end = closingQuote(rest)
		if end < 0 || rest[end+1] != ',' && rest[end+1] != '}' {
			return
		}
		r.trailer = len(rest) - end
		if !bytes.HasPrefix(rest[end:], []byte(usual)) && bytes.Contains(rest[end:], []byte(`"stderr"`)) {
			r.stream = stderr
		}
	}
	text := rest[1:end]
	r.wrapper = docker
	r.text = text
	last := len(text) - 1
	r.partial = last < 0 || text[last] != 'n' || !escaped(text, last)
}

// closingQuote returns the index of the end of the JSON string that opens b, or -1.
func closingQuote(b []byte) int {
	for end := 0; ; {
		i := bytes.IndexByte(b[end+1:], '"')
		if i < 0 {
			return -1
		}
		end += i + 1
		if !escaped(b, end) {
			return end
		}
	}
}

// escaped reports whether an odd number of backslashes precedes b[i].
func escaped(b []byte, i int) bool {
	odd := false
	for i--; i >= 0 && b[i] == '\\'; i-- {
		odd = !odd
	}
	return odd
}

// unescape decodes the text of a Docker record and removes its line ending.
func unescape(text []byte) (line []byte, ok bool) {
	var decoded string
	if err := json.Unmarshal([]byte(`"`+string(text)+`"`), &decoded); err != nil {
		return nil, false
	}
	return bytes.TrimRight([]byte(decoded), "\r\n"), true
}
