package inbound

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/server/eventjson"
	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/source"
)

// Decode returns the events of a sample or a listed refusal of a webhook source, or none if
// it is a handshake or the transform skips it. It checks no signature.
func Decode(c *source.Config, sample *source.Message, maxBytes int) (sources.SourceMessage, error) {
	p, err := newProvider(c.Name, c.Webhook, Options{PublicURL: &url.URL{}, MaxBytes: maxBytes})
	if err != nil {
		return nil, err
	}
	target := &url.URL{Path: pathPrefix + c.Name, RawQuery: string(sample.Query)}
	req := &request{Request: &http.Request{Method: http.MethodPost, URL: target, Header: http.Header{}}, body: sample.Body}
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
	envelope.Query = c.Webhook.PlainQuery(sample.Query)
	return newEvents(c, &messages[0], &envelope, maxBytes)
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

// newEvents returns the events of a message, or none if the source's transform skips it.
// Intake, previews and reprocessing all use it, so they cannot disagree.
func newEvents(c *source.Config, m *message, envelope *source.Envelope, maxBytes int) (sources.SourceMessage, error) {
	if len(m.data) > maxBytes {
		return nil, surehook.Errorf(surehook.TooLarge, "the body exceeds max-event-bytes (%d bytes) as JSON", maxBytes)
	}
	events := sources.SourceMessage{{Event: surehook.Event{Data: m.data}}}
	var query map[string]string // stays nil unless the transform reads it
	if c.Transform != nil {
		readQuery := sync.OnceValue(func() map[string]string {
			query = envelope.Query.Values()
			return query
		})
		var err error
		if events, err = transformed(c.Transform, m.data, envelope.Headers, readQuery); err != nil {
			return nil, err
		}
	}
	identity := withQuery(envelope.Identity, query)
	var distinct string
	if envelope.ProducerIdentity {
		distinct = distinctIdentity(identity, m.data)
	}
	if distinct != "" && len(events) > 1 { // the events of two lists with one ID must not mix
		identity = distinct
		distinct = ""
	}
	for i := range events {
		ev := &events[i]
		ev.Event.Type = cmp.Or(ev.Event.Type, eventType(c.Name, m.kind))
		if c.Tenant == "" && ev.Event.Tenant == "" { // the provider cannot correct a refused event
			ev.Event.Platform = true
		}
		if ev.Event.Subjects == nil {
			ev.Event.Subjects = m.subjects
		}
		if ev.Event.Headers == nil {
			ev.Event.Headers = c.ForwardHeaders.Select(envelope.Headers)
		}
		if ev.Event.ID != "" {
			continue
		}
		ev.DeriveID(c.Name, identity)
		ev.RandomID = identity == ""
		ev.Redelivery = distinct == ""
		if distinct != "" {
			ev.DistinctID = sources.SourceEventID(c.Name, distinct)
		}
	}
	return events, nil
}

// transformed returns the fields that a transform sets. Only a single event has the body as
// its default data, because the body of a list can hold the data of several tenants.
func transformed(mapping *expr.Mapping, data []byte, headers map[string]string, query func() map[string]string) (sources.SourceMessage, error) {
	whole := surehook.Event{Data: data}
	result, err := mapping.Apply(expr.Message{Body: whole.Content(), Headers: headers, Query: query})
	if err != nil {
		return nil, fmt.Errorf("the transform failed: %w", err)
	}
	var events sources.SourceMessage
	switch {
	case string(result) == "null":
	case eventjson.IsList(result):
		events, err = eventjson.DecodeList(result, surehook.Event{})
	case bytes.HasPrefix(result, []byte("{")):
		events = sources.SourceMessage{{Event: whole}}
		err = eventjson.Decode(result, "", &events[0].Event)
	default:
		return nil, errors.New("the transform must return an object with an event's fields, a list of such objects, or null")
	}
	if err != nil {
		return nil, fmt.Errorf("the transform did not return an event's fields: %w", err)
	}
	return events, nil
}
