package broker

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	"github.com/surehook/surehook/internal/core/expr"
	"github.com/surehook/surehook/internal/server/eventjson"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/source"
)

// decode returns the event of a message, or nil if the source's transform skips it.
func decode(c *source.Config, m *Message, maxBytes int) (*service.SourceEvent, error) {
	if len(m.Body) > maxBytes {
		return nil, fmt.Errorf("the message is larger than %d bytes, which is max-event-bytes and 64 KiB", maxBytes)
	}
	body := m.Body
	headers := m.Headers
	if c.Transform != nil {
		var err error
		body, err = c.Transform.Apply(expr.Message{Body: m.Body, Key: m.Key, Headers: m.Headers})
		if err != nil {
			return nil, source.WithReason(source.ReasonTransform, fmt.Errorf("the transform failed: %w", err))
		}
		if string(body) == "null" {
			return nil, nil
		}
		headers = nil // they describe the original body
	}
	out := &service.SourceEvent{}
	out.Event.Trace = eventjson.Traceparent(m.Headers["traceparent"])
	var err error
	if out.CloudEvent, err = eventjson.DecodeMessage(headers, body, &out.Event); err != nil {
		if c.Transform != nil {
			err = source.WithReason(source.ReasonTransform, fmt.Errorf("the transform did not return an event: %w", err))
		}
		return nil, err
	}
	out.Event.Data = bytes.Clone(out.Event.Data) // a queued event must not hold the broker's buffer
	if out.Event.ID != "" {
		return out, nil
	}
	identity := m.Identity
	if identity == "" {
		identity = rand.Text()
	}
	out.Event.ID = service.SourceEventID(c.Name, identity)
	if !m.Time.IsZero() {
		out.Event.ID = timeOrdered(out.Event.ID, m.Time)
	}
	out.Redelivery = !m.ProducerIdentity
	return out, nil
}

// timeOrdered replaces the start of a derived ID's digest with a time, so that the store
// appends to its index of IDs instead of writing all over it. The format must never change.
func timeOrdered(id string, at time.Time) string {
	const digits = 12
	prefix, digest, _ := strings.Cut(id, "_")
	return fmt.Sprintf("%s_%0*X%s", prefix, digits, at.UnixMilli()&(1<<(4*digits)-1), digest[digits:])
}
