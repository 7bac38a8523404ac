package eventjson

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/surehook/surehook/internal/core/expr"
	"github.com/surehook/surehook/internal/core/usertext"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/source"
)

// FromSource returns the event of a broker's message, or nil if the source's transform
// skips it. Intake, previews and reprocessing all use it, so they cannot disagree.
func FromSource(c *source.Config, m *source.Message, maxBytes int) (*service.SourceEvent, error) {
	if len(m.Body) > maxBytes {
		return nil, fmt.Errorf("the message is larger than %d bytes, which is max-event-bytes and 64 KiB", maxBytes)
	}
	body := withoutFrame(m.Body)
	out, err := decodeContent(c.Transform, expr.Message{Body: body, Key: withoutFrame(m.Key), Headers: m.Headers})
	if err != nil {
		if format := foreignFormat(body, m.Headers); format != "" {
			err = fmt.Errorf("the message appears to be %s, and a source needs JSON in UTF-8: %w", format, err)
		}
		return nil, err
	}
	if out != nil && out.Event.ID == "" {
		deriveID(out, c.Name, m)
	}
	return out, nil
}

func decodeContent(transform *expr.Mapping, m expr.Message) (*service.SourceEvent, error) {
	body := m.Body
	headers := m.Headers
	if transform != nil {
		var err error
		body, err = transform.Apply(m)
		if err != nil {
			return nil, source.WithReason(source.ReasonTransform, fmt.Errorf("the transform failed: %w%s", err, notJSONHint(m.Body)))
		}
		if string(body) == "null" {
			return nil, nil
		}
		headers = nil // they describe the original body
	}
	out := &service.SourceEvent{}
	out.Event.Trace = Traceparent(m.Headers["traceparent"])
	var err error
	if out.CloudEvent, err = DecodeMessage(headers, body, &out.Event); err != nil {
		if transform != nil {
			err = source.WithReason(source.ReasonTransform, fmt.Errorf("the transform did not return an event: %w", err))
		}
		return nil, err
	}
	out.Event.Data = bytes.Clone(out.Event.Data) // a queued event must not hold the broker's buffer
	return out, nil
}

// notJSONHint explains why a transform finds no fields in a body.
func notJSONHint(body []byte) string {
	if json.Valid(bytes.TrimPrefix(body, []byte(usertext.BOM))) {
		return ""
	}
	return "; the body is not valid JSON"
}

func deriveID(out *service.SourceEvent, sourceName string, m *source.Message) {
	identity := m.Identity
	if identity == "" {
		identity = rand.Text()
		out.RandomID = true
	}
	out.Event.ID = service.SourceEventID(sourceName, identity)
	if !m.Time.IsZero() {
		out.Event.ID = timeOrdered(out.Event.ID, m.Time)
	}
	out.Redelivery = !m.ProducerIdentity
}

// timeOrdered replaces the start of a derived ID's digest with a time, so that the store
// appends to its index of IDs instead of writing all over it. The format must never change.
func timeOrdered(id string, at time.Time) string {
	const digits = 12
	prefix, digest, _ := strings.Cut(id, "_")
	return fmt.Sprintf("%s_%0*X%s", prefix, digits, at.UnixMilli()&(1<<(4*digits)-1), digest[digits:])
}
