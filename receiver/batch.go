package receiver

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/signing"
)

// The headers that describe a single event. In a batch, each element has these values.
const (
	typeHeader     = "Surehook-Event-Type"
	timeHeader     = "Surehook-Event-Time"
	tenantHeader   = "Surehook-Tenant"
	sequenceHeader = "Surehook-Sequence"
)

// ParseBatch returns the events of a batch in order, or nil if the request is not
// a batch. An error wraps ErrBatch. ParseBatch does not check the signature, so
// use it only on requests that you verify yourself.
//
// Each Body is the body that the event would have had in a request of its own.
func ParseBatch(header http.Header, body []byte) ([]Message, error) {
	sizes := header.Values(surehook.BatchSizeHeader)
	if len(sizes) == 0 || !strings.HasPrefix(header.Get(signing.HeaderID), surehook.BatchIDPrefix) {
		return nil, nil
	}
	if len(sizes) > 1 {
		return nil, fmt.Errorf("%w: %s is repeated", ErrBatch, surehook.BatchSizeHeader)
	}
	size := number(sizes[0])
	if size < 1 || size > surehook.MaxBatchEvents {
		return nil, fmt.Errorf("%w: %s must be from 1 to %d", ErrBatch, surehook.BatchSizeHeader, surehook.MaxBatchEvents)
	}
	var elements []json.RawMessage
	if err := json.Unmarshal(body, &elements); err != nil {
		// The decoder's error is left out because it quotes the body.
		return nil, fmt.Errorf("%w: the body is not a JSON array", ErrBatch)
	}
	if len(elements) != size {
		return nil, fmt.Errorf("%w: %s is %d, but the array's length is %d", ErrBatch, surehook.BatchSizeHeader, size, len(elements))
	}
	signedAt := unix(header.Get(signing.HeaderTimestamp))
	events := make([]Message, size)
	for i, raw := range elements {
		event, err := parseElement(raw)
		if err != nil {
			return nil, fmt.Errorf("%w: element %d: %w", ErrBatch, i+1, err)
		}
		event.Time = signedAt
		event.Test = isTest(header)
		events[i] = event
	}
	return events, nil
}

// element holds the members of one event in a batch, and the first error in reading them.
type element struct {
	members map[string]json.RawMessage
	err     error
}

// parseElement recognizes a CloudEvent by its signed content, because Content-Type
// is unsigned and an endpoint can override it.
func parseElement(raw json.RawMessage) (Message, error) {
	var e element
	if err := json.Unmarshal(raw, &e.members); err != nil {
		return Message{}, errors.New("not a JSON object")
	}
	var m Message
	if e.members["specversion"] != nil {
		m = e.cloudEvent(raw)
	} else {
		m = e.event()
	}
	switch {
	case e.err != nil:
		return Message{}, e.err
	case m.ID == "":
		return Message{}, errors.New("id is missing")
	case m.Body == nil:
		return Message{}, errors.New("data is missing")
	}
	return m, nil
}

func (e *element) cloudEvent(raw json.RawMessage) Message {
	return Message{
		ID:         e.text("surehookid", "id"),
		Type:       e.text("surehooktype", "type"),
		Tenant:     e.text("surehooktenant"),
		Sequence:   e.sequence("surehooksequence", e.text("surehooksequence")),
		OccurredAt: eventTime(e.text("time")),
		Body:       raw,
	}
}

func (e *element) event() Message {
	m := Message{
		ID:         e.text("id"),
		Type:       e.text("type"),
		Tenant:     e.text("tenant"),
		Sequence:   e.sequence("sequence", string(e.members["sequence"])),
		OccurredAt: eventTime(e.text("timestamp")),
		Body:       e.members["data"],
		Headers:    e.headers(),
	}
	if string(e.members["wrapped"]) != "true" {
		m.Body = e.envelope()
	}
	return m
}

// envelope rebuilds the standard or thin envelope from the members' own bytes.
func (e *element) envelope() []byte {
	body := []byte{'{'}
	for _, name := range []string{"id", "type", "timestamp", "data"} {
		if e.members[name] == nil {
			continue
		}
		if len(body) > 1 {
			body = append(body, ',')
		}
		body = append(body, `"`+name+`":`...)
		body = append(body, e.members[name]...)
	}
	return append(body, '}')
}

// text returns the first of the named members that is present.
func (e *element) text(names ...string) string {
	for _, name := range names {
		if e.members[name] == nil {
			continue
		}
		var value string
		if err := json.Unmarshal(e.members[name], &value); err != nil {
			e.invalid(name, "a string")
		}
		return value
	}
	return ""
}

func (e *element) headers() (headers map[string]string) {
	if e.members["headers"] == nil {
		return nil
	}
	if err := json.Unmarshal(e.members["headers"], &headers); err != nil {
		e.invalid("headers", "an object of strings")
	}
	return headers
}

func (e *element) sequence(name, digits string) int64 {
	if digits == "" {
		return 0
	}
	n := sequenceNumber(digits)
	if n == 0 {
		e.invalid(name, "a positive integer")
	}
	return n
}

func (e *element) invalid(name, want string) {
	if e.err == nil {
		e.err = fmt.Errorf("%s must be %s", name, want)
	}
}

// sequenceNumber returns 0 unless the text is a positive integer.
func sequenceNumber(text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0
	}
	return max(n, 0)
}

// eventTime returns the zero time unless the text is in RFC 3339.
func eventTime(text string) time.Time {
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return time.Time{}
	}
	return t
}

// eventHeader returns the headers that an event of a batch would have had in a
// request of its own. It omits the signature, which covers the whole batch.
func eventHeader(batch http.Header, m Message) http.Header {
	h := batch.Clone()
	for name, value := range m.Headers {
		h.Set(name, value)
	}
	values := map[string]string{
		signing.HeaderID:         m.ID,
		signing.HeaderSignature:  "",
		"Svix-Signature":         "",
		surehook.BatchSizeHeader: "",
		attemptHeader:            "",
		typeHeader:               m.Type,
		tenantHeader:             m.Tenant,
		sequenceHeader:           "",
		timeHeader:               "",
		"Content-Length":         strconv.Itoa(len(m.Body)),
		"Content-Type":           strings.Replace(h.Get("Content-Type"), "cloudevents-batch+json", "cloudevents+json", 1),
	}
	if m.Sequence > 0 {
		values[sequenceHeader] = strconv.FormatInt(m.Sequence, 10)
	}
	if !m.OccurredAt.IsZero() {
		values[timeHeader] = m.OccurredAt.UTC().Format("2006-01-02T15:04:05.000Z")
	}
	if h.Get("Svix-Id") != "" {
		values["Svix-Id"] = m.ID
	}
	for name, value := range values {
		h.Del(name)
		if value != "" {
			h.Set(name, value)
		}
	}
	return h
}
