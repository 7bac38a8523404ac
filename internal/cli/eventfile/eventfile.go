package eventfile

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/core/text/usertext"
)

// maxEventDocument bounds an array or an indented file, which is checked as a whole
// before its first event is used. JSON lines are streamed and have no total limit.
const maxEventDocument = 64 << 20

// documentStart matches a first line that cannot be a damaged JSON line.
var documentStart = regexp.MustCompile(`^(\{\s*$|\[\s*(\{|$))`)

// File is a file of events, presented as JSON lines.
type File struct {
	io.Reader
	Unit string // what a line number counts in the original: "line" or "event"
}

// Open detects the layout of r: JSON lines, which pass through unchanged, or
// arrays, batch requests and indented values, which it converts.
func Open(r io.Reader) (File, error) {
	text := usertext.NewReader(r)
	var seen bytes.Buffer
	in := bufio.NewReader(io.TeeReader(io.LimitReader(text, maxEventDocument+1), &seen))
	unchanged := File{io.MultiReader(&seen, text), "line"}
	var head []byte
	var err error
	for err == nil && len(bytes.TrimSpace(head)) == 0 {
		head, err = in.ReadBytes('\n')
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return File{}, err
	}
	first := bytes.TrimSpace(head)
	complete := json.Valid(first)
	if complete && !isEventList(eventList(first), true) {
		return unchanged, nil
	}
	values, err := decodeValues(io.MultiReader(bytes.NewReader(head), in))
	switch {
	case complete && (err != nil || len(values) > 1) && !isEventList(eventList(first), false):
		return unchanged, nil // JSON lines of data, the first of which is an array
	case seen.Len() > maxEventDocument:
		return File{}, fmt.Errorf("a JSON array or indented file may be at most %s; convert it to JSON lines with jq -c '.[]' or jq -c", parse.FormatSize(maxEventDocument))
	case err == nil:
		return toLines(values)
	case documentStart.Match(first):
		return File{}, fmt.Errorf("the JSON array or indented JSON is invalid at line %d: %w", errorLine(seen.Bytes()), err)
	}
	return unchanged, nil // a damaged first line does not stop the others
}

func decodeValues(r io.Reader) (values []json.RawMessage, err error) {
	for decoder := json.NewDecoder(r); ; {
		var value json.RawMessage
		if err := decoder.Decode(&value); errors.Is(err, io.EOF) {
			return values, nil
		} else if err != nil {
			return nil, err
		}
		values = append(values, value)
	}
}

// errorLine returns the line of the first syntax error in a sequence of JSON values.
func errorLine(text []byte) int {
	var value json.RawMessage
	var offset int64
	for decoder := json.NewDecoder(bytes.NewReader(text)); decoder.Decode(&value) == nil; {
		offset = decoder.InputOffset()
	}
	if e, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text[offset:], &value)); ok {
		offset += max(e.Offset-1, 0)
	}
	return 1 + bytes.Count(text[:offset], []byte("\n"))
}

// eventList returns the array of a batch request, {"events":[...]}, or else value itself.
func eventList(value []byte) gjson.Result {
	v := gjson.ParseBytes(value)
	if events := v.Get("events"); isEventList(events, false) && len(v.Map()) == 1 {
		return events
	}
	return v
}

// isEventList reports whether v is an array of events rather than the data of one. An
// array that is the whole file qualifies if it is empty or starts with any object.
func isEventList(v gjson.Result, wholeFile bool) bool {
	if !v.IsArray() {
		return false
	}
	first := v.Get("0")
	if wholeFile {
		return first.IsObject() || !first.Exists()
	}
	return first.Get("type").Exists() && first.Get("data").Exists()
}

// toLines writes one event per line. Only events that span lines lose their white space.
func toLines(values []json.RawMessage) (file File, err error) {
	var out bytes.Buffer
	write := func(event []byte) bool {
		if slices.Contains(event, '\n') {
			err = errors.Join(err, json.Compact(&out, event))
		} else {
			out.Write(event)
		}
		out.WriteByte('\n')
		return err == nil
	}
	for _, value := range values {
		if list := eventList(value); isEventList(list, len(values) == 1) {
			list.ForEach(func(_, event gjson.Result) bool { return write([]byte(event.Raw)) })
		} else {
			write(value)
		}
	}
	return File{&out, "event"}, err
}
