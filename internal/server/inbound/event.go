package inbound

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/expr"
	"github.com/surehook/surehook/internal/server/eventjson"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/source"
)

// Decode returns the event of a sample or a listed refusal of a webhook source, or nil if
// it is a handshake or the transform skips it. It checks no signature.
func Decode(c *source.Config, sample *source.Message, maxBytes int) (*service.SourceEvent, error) {
	p, err := newProvider(c.Name, c.Webhook, Options{PublicURL: &url.URL{}, MaxBytes: maxBytes})
	if err != nil {
		return nil, err
	}
	req := &request{Request: &http.Request{Method: http.MethodPost, URL: &url.URL{Path: pathPrefix + c.Name}, Header: http.Header{}}, body: sample.Body}
	for name, value := range sample.Headers {
		req.Header.Add(name, value)
	}
	req.verified.Type = req.Header.Get("Surehook-Event-Type")
	if matchHandshake(c.Webhook, req) != nil {
		return nil, nil
	}
	messages, err := p.decode(req)
	if err != nil {
		return nil, err
	}
	if p.handshake != nil && p.handshake(discardedResponse{}, req, &messages[0]) {
		return nil, nil
	}
	envelope := sample.Envelope
	envelope.Headers = plainHeaders(c, req.Header)
	return newEvent(c, &messages[0], &envelope, maxBytes)
}

// discardedResponse takes the response to a sample, which has no sender.
type discardedResponse struct{}

func (discardedResponse) Header() http.Header         { return http.Header{} }
func (discardedResponse) Write(p []byte) (int, error) { return len(p), nil }
func (discardedResponse) WriteHeader(int)             {}

// plainHeaders returns a request's headers with lowercase names, without signatures and credentials.
func plainHeaders(c *source.Config, header http.Header) map[string]string {
	plain := make(map[string]string, len(header))
	for name, values := range header {
		if !c.Webhook.SecretHeader(name) {
			plain[strings.ToLower(name)] = strings.Join(values, ", ")
		}
	}
	return plain
}

// newEvent returns the event of a message, or nil if the source's transform skips it.
// Intake, previews and reprocessing all use it, so they cannot disagree.
func newEvent(c *source.Config, m *message, envelope *source.Envelope, maxBytes int) (*service.SourceEvent, error) {
	if len(m.data) > maxBytes {
		return nil, surehook.Errorf(surehook.TooLarge, "the body exceeds max-event-bytes (%d bytes) as JSON", maxBytes)
	}
	ev := surehook.Event{Type: eventType(c.Name, m.kind), Subjects: m.subjects, Data: m.data}
	if c.Transform != nil {
		fields, err := transformed(c.Transform, expr.Message{Body: ev.Content(), Headers: envelope.Headers})
		if fields == nil {
			return nil, err
		}
		ev = withDefaults(*fields, ev)
	}
	if ev.Headers == nil {
		ev.Headers = c.ForwardHeaders.Select(envelope.Headers)
	}
	if ev.ID != "" {
		return &service.SourceEvent{Event: ev}, nil
	}
	ev.ID = service.SourceEventID(c.Name, envelope.Identity)
	return &service.SourceEvent{Event: ev, Redelivery: !envelope.ProducerIdentity, RandomID: envelope.Identity == ""}, nil
}

// transformed returns the fields that a transform sets. It returns nil for null, and with an error.
func transformed(mapping *expr.Mapping, m expr.Message) (*surehook.Event, error) {
	result, err := mapping.Apply(m)
	if err != nil {
		return nil, fmt.Errorf("the transform failed: %w", err)
	}
	if string(result) == "null" {
		return nil, nil
	}
	if !bytes.HasPrefix(result, []byte("{")) {
		return nil, errors.New("the transform must return an object with an event's fields, or null")
	}
	var fields surehook.Event
	if err := eventjson.Decode(result, "", &fields); err != nil {
		return nil, fmt.Errorf("the transform did not return an event's fields: %w", err)
	}
	return &fields, nil
}

func withDefaults(ev, defaults surehook.Event) surehook.Event {
	ev.Type = cmp.Or(ev.Type, defaults.Type)
	if ev.Subjects == nil {
		ev.Subjects = defaults.Subjects
	}
	if ev.Data == nil {
		ev.Data = defaults.Data
	}
	return ev
}
