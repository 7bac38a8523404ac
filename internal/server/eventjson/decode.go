package eventjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/core/text/rawjson"
	"github.com/surehook/surehook/internal/service/publish"
)

// The bodies of POST /v1/events are read here and not by encoding/json: data
// is cut out as it stands and never decoded, and what can't be kept faithfully
// is refused by name. A value's own syntax is checked by the engine (data) or
// by whoever decodes it (the rest); the scanner finds where it ends.

type scanner struct {
	b []byte
	i int
}

// syntaxError says where a body stops being JSON.
type syntaxError struct{ at int }

func (e *syntaxError) Error() string { return fmt.Sprintf("is not valid JSON (at byte %d)", e.at) }

func (s *scanner) fail() error { return &syntaxError{s.i} }

// next skips white space and gives the byte that follows, 0 at the end.
func (s *scanner) next() byte {
	for ; s.i < len(s.b); s.i++ {
		switch c := s.b[s.i]; c {
		case ' ', '\t', '\n', '\r':
		default:
			return c
		}
	}
	return 0
}

// value cuts the value that begins here.
func (s *scanner) value() ([]byte, error) {
	c := s.next()
	start := s.i
	var err error
	switch c {
	case '"':
		err = s.skipTo(rawjson.StringEnd(s.b, s.i))
	case '{', '[':
		err = s.skipTo(rawjson.ContainerEnd(s.b, s.i))
	case 0, ',', ':', '}', ']':
		err = s.fail()
	default:
		for s.i < len(s.b) && !strings.ContainsRune(" \t\n\r,:]}[{\"", rune(s.b[s.i])) {
			s.i++
		}
	}
	return s.b[start:s.i:s.i], err
}

// skipTo moves to the end of a string, object or array, which must be closed.
func (s *scanner) skipTo(end int, closed bool) error {
	s.i = end
	if !closed {
		return s.fail()
	}
	return nil
}

// members walks an object; f gets each name, unquoted, and its value as it
// stands.
func (s *scanner) members(f func(name string, value []byte) error) error {
	if s.next() != '{' {
		return s.fail()
	}
	s.i++
	if s.next() == '}' {
		s.i++
		return nil
	}
	for {
		if s.next() != '"' {
			return s.fail()
		}
		raw, err := s.value()
		if err != nil {
			return err
		}
		name, ok := memberName(raw)
		if !ok || s.next() != ':' {
			return s.fail()
		}
		s.i++
		value, err := s.value()
		if err != nil {
			return err
		}
		if err := f(name, value); err != nil {
			return err
		}
		switch s.next() {
		case ',':
			s.i++
		case '}':
			s.i++
			return nil
		default:
			return s.fail()
		}
	}
}

// quotedFields has the name of each field of an event, by its usual spelling in JSON.
var quotedFields = func() map[string]string {
	names := make(map[string]string, len(eventFields))
	for name := range eventFields {
		names[`"`+name+`"`] = name
	}
	return names
}()

// memberName is unquote, without an allocation for the names that every event repeats.
func memberName(raw []byte) (string, bool) {
	if name, known := quotedFields[string(raw)]; known {
		return name, true
	}
	return unquote(raw)
}

// items walks an array.
func (s *scanner) items(f func(i int, value []byte) error) error {
	if s.next() != '[' {
		return s.fail()
	}
	s.i++
	if s.next() == ']' {
		s.i++
		return nil
	}
	for i := 0; ; i++ {
		value, err := s.value()
		if err != nil {
			return err
		}
		if err := f(i, value); err != nil {
			return err
		}
		switch s.next() {
		case ',':
			s.i++
		case ']':
			s.i++
			return nil
		default:
			return s.fail()
		}
	}
}

// end checks that nothing follows.
func (s *scanner) end() error {
	if s.next() != 0 || s.i < len(s.b) {
		return s.fail()
	}
	return nil
}

// unquote decodes a string token, or says that it can't be kept as it is:
// invalid UTF-8 and lone surrogates would turn into U+FFFD.
func unquote(raw []byte) (string, bool) {
	if len(raw) < 2 || raw[0] != '"' || raw[len(raw)-1] != '"' || !utf8.Valid(raw) {
		return "", false
	}
	plain := raw[1 : len(raw)-1]
	escaped := false
	for _, c := range plain {
		if c < 0x20 {
			return "", false
		}
		escaped = escaped || c == '\\'
	}
	if !escaped {
		return string(plain), true
	}
	var s string
	if err := json.Unmarshal(raw, &s); err != nil {
		return "", false
	}
	// A lone surrogate would come out as U+FFFD. Who means that character can
	// write it as it is.
	if strings.Count(s, "\ufffd") != bytes.Count(plain, []byte("\ufffd")) {
		return "", false
	}
	return s, true
}

// decoder gathers what is wrong with one event.
type decoder struct {
	accept.FieldErrors
	unknownFields int
}

// event decodes the fields of design's POST /v1/events. A syntax error is
// returned; everything else is gathered.
func (d *decoder) event(body []byte, ev *surehook.Event) error {
	s := scanner{b: body}
	if c := s.next(); c != '{' && c != 0 && len(body) > 0 {
		d.Refuse("body", "must be an object with the fields type and data")
		return nil
	}
	seen := 0
	var trace traceField
	err := s.members(func(name string, v []byte) error {
		bit, ok := eventFields[name]
		switch {
		case !ok:
			d.refuseUnknown(name, eventFieldNames)
			return nil
		case name == "traceparent":
			trace.add(d, v)
			return nil
		case seen&bit != 0:
			d.Refuse(name, "appears more than once")
			return nil
		}
		seen |= bit
		d.field(name, v, ev)
		return nil
	})
	if err != nil {
		return err
	}
	trace.apply(ev)
	return s.end()
}

var eventFields = map[string]int{"type": 1, "data": 2, "id": 4, "tenant_id": 8, "identity_id": 16, "owner": 32, "subjects": 64, "occurred_at": 128, "deliver_at": 256, "headers": 512,
	"webhook_ids": 1024, "traceparent": 2048, "platform": 4096}

var eventFieldNames = slices.Sorted(maps.Keys(eventFields))

// refuseUnknown refuses a field, and names the known field that it probably means. Only the first
// few get a suggestion, because a body can have any number of unknown fields.
func (d *decoder) refuseUnknown(name string, known []string) {
	const mostSuggestions = 3
	message := "is not a known field"
	d.unknownFields++
	if d.unknownFields <= mostSuggestions {
		message += parse.DidYouMean(parse.Suggest(name, known))
	}
	d.Refuse(name, message)
}

func (d *decoder) field(name string, v []byte, ev *surehook.Event) {
	if name == "data" {
		ev.Data = v
		return
	}
	if string(v) == "null" {
		if name == "webhook_ids" {
			d.Refuse(name, "must not be null; name the endpoints, or omit the field to reach every subscribed endpoint")
		}
		return // as if it weren't there
	}
	switch name {
	case "type":
		d.text(name, v, &ev.Type)
	case "id":
		d.identifier(name, v, &ev.ID)
	case "tenant_id":
		d.identifier(name, v, &ev.Tenant)
	case "platform":
		if ev.Platform = string(v) == "true"; !ev.Platform && string(v) != "false" {
			d.Refuse(name, "must be true or false")
		}
	case "identity_id":
		d.identifier(name, v, &ev.Identity)
	case "owner":
		d.identifier(name, v, &ev.Owner)
	case "occurred_at":
		d.time(name, v, &ev.OccurredAt)
	case "deliver_at":
		d.time(name, v, &ev.DeliverAt)
	case "subjects":
		d.texts(name, v, &ev.Subjects)
	case "webhook_ids":
		ev.WebhookIDs = []string{} // an empty list is refused, unlike a missing one
		d.texts(name, v, &ev.WebhookIDs)
	case "headers":
		ev.Headers = d.headers(v)
	}
}

func (d *decoder) text(path string, v []byte, to *string) bool {
	if v[0] != '"' {
		d.Refuse(path, "must be a string")
		return false
	}
	s, ok := unquote(v)
	if !ok {
		d.Refuse(path, "must be a JSON string of valid UTF-8")
		return false
	}
	*to = s
	return true
}

// given is text that, when it is there, isn't empty: an empty id or tenant is
// more likely a fault in the caller than a wish.
func (d *decoder) given(path string, v []byte, to *string) {
	if d.text(path, v, to) && *to == "" {
		d.Refuse(path, "must not be empty; check for an unset variable")
	}
}

func (d *decoder) time(path string, v []byte, to *time.Time) {
	var s string
	if !d.text(path, v, &s) {
		return
	}
	t, err := time.Parse(time.RFC3339, s) // the fast path
	if err != nil {
		t, err = parse.Time(s)
	}
	if err != nil {
		d.Refuse(path, err.Error())
		return
	}
	d.setTime(path, t, to)
}

// at accepts only RFC 3339, as CloudEvents requires.
func (d *decoder) at(path, s string, to *time.Time) {
	t, err := time.Parse(time.RFC3339, s)
	if err != nil {
		d.Refuse(path, "must be an RFC 3339 time, such as 2026-01-31T12:00:00Z")
		return
	}
	d.setTime(path, t, to)
}

func (d *decoder) setTime(path string, t time.Time, to *time.Time) {
	if t.Year() < 1970 || t.Year() > 9998 {
		d.Refuse(path, "must be in the years 1970 to 9998")
		return
	}
	*to = t
}

func (d *decoder) texts(path string, v []byte, to *[]string) {
	if v[0] != '[' {
		d.Refuse(path, "must be an array of strings")
		return
	}
	s := scanner{b: v}
	err := s.items(func(i int, v []byte) error {
		var one string
		if i < 1000 && d.text(fmt.Sprintf("%s[%d]", path, i), v, &one) {
			*to = append(*to, one)
		}
		return nil
	})
	if err != nil {
		d.Refuse(path, "is not valid JSON")
	}
}

// Batch cuts the events of POST /v1/events/batch.
func Batch(body []byte) ([][]byte, error) {
	s := scanner{b: body}
	if s.next() != '{' {
		return nil, surehook.Invalid("body", "must be an object with an events array")
	}
	var d decoder
	var out [][]byte
	err := s.members(func(name string, v []byte) error {
		switch {
		case name != "events":
			d.refuseUnknown(name, []string{"events"})
		case out != nil:
			d.Refuse(name, "appears more than once")
		case v[0] != '[':
			d.Refuse(name, "must be an array")
		default:
			var err error
			out, err = cut(v)
			return err
		}
		return nil
	})
	if err == nil {
		err = s.end()
	}
	switch {
	case err != nil:
		return nil, bodyError(err)
	case d.Err() != nil:
		return nil, d.Err()
	}
	return counted(out, "events")
}

// counted refuses too few events and too many.
func counted(out [][]byte, path string) ([][]byte, error) {
	if len(out) == 0 {
		return nil, surehook.Invalid(path, "must contain at least one event")
	}
	return out, publish.CheckBatchSize(path, len(out))
}

// cut gives the values of an array, one more than a batch may have at most.
func cut(v []byte) ([][]byte, error) {
	out := make([][]byte, 0, 64)
	s := scanner{b: v}
	err := s.items(func(_ int, v []byte) error {
		if len(out) <= publish.MaxBatch {
			out = append(out, v)
		}
		return nil
	})
	return out, err
}

// bodyError makes a syntax error one about the body.
func bodyError(err error) error {
	if s, ok := errors.AsType[*syntaxError](err); ok {
		return surehook.Invalid("body", s.Error())
	}
	return err
}
