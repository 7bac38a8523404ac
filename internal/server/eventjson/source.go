package eventjson

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/core/text/usertext"
	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/source"
)

// FromSource returns the events of a broker's message, or none if the source's transform
// skips it. Intake, previews and reprocessing all use it, so they cannot disagree.
func FromSource(c *source.Config, m *source.Message, maxBytes int) (sources.SourceMessage, error) {
	if err := CheckMessageSize(len(m.Body), maxBytes); err != nil {
		return nil, err
	}
	body := withoutFrame(m.Body)
	out, err := decodeContent(c.Transform, expr.Message{Body: body, Key: withoutFrame(m.Key), Headers: m.Headers, Query: m.Query.Lazy()})
	if err != nil {
		if format := foreignFormat(body, m.Headers); format != "" {
			err = fmt.Errorf("the message appears to be %s, and a source needs JSON in UTF-8: %w", format, err)
		}
		return nil, err
	}
	for i := range out {
		ev := &out[i]
		ev.Event.Data = bytes.Clone(ev.Event.Data) // a queued event must not hold the broker's buffer
		if c.Platform && ev.Event.Tenant == "" {
			ev.Event.Platform = true
		}
		if ev.Event.OccurredAt.IsZero() {
			ev.Event.OccurredAt = m.OccurredAt
		}
		if ev.Event.ID == "" {
			deriveID(ev, c.Name, m)
		}
	}
	return out, nil
}

// CheckMessageSize refuses a message that is too large for FromSource.
func CheckMessageSize(size, maxBytes int) error {
	if size > maxBytes {
		return fmt.Errorf("the message is larger than %d bytes, which is max-event-bytes and 64 KiB", maxBytes)
	}
	return nil
}

func decodeContent(transform *expr.Mapping, m expr.Message) (sources.SourceMessage, error) {
	base := surehook.Event{Trace: Traceparent(m.Headers["traceparent"]), TraceState: m.Headers["tracestate"]}
	if transform == nil {
		out, err := decodeSingle(m.Headers, m.Body, base)
		if err != nil {
			return nil, cmp.Or(snsRefusal(m.Body), err)
		}
		return out, nil
	}
	result, err := transform.Apply(m)
	if err != nil {
		return nil, source.WithReason(source.ReasonTransform, fmt.Errorf("the transform failed: %w%s", err, notJSONHint(m.Body)))
	}
	var out sources.SourceMessage
	switch {
	case string(result) == "null":
	case IsList(result):
		out, err = DecodeList(result, base)
	default:
		out, err = decodeSingle(nil, result, base) // the headers describe the original body
	}
	if err != nil {
		return nil, source.WithReason(source.ReasonTransform, fmt.Errorf("the transform did not return an event: %w", err))
	}
	return out, nil
}

// snsRefusal explains a body that SNS has written. It returns nil for any other body.
func snsRefusal(body []byte) error {
	if !gjson.GetBytes(body, "TopicArn").Exists() {
		return nil
	}
	switch gjson.GetBytes(body, "Type").Str {
	case "Notification":
		return errors.New(`the message is an SNS envelope; enable raw message delivery on the subscription, or use the SNS transform under "Recipes" in docs/sources.md`)
	case "SubscriptionConfirmation":
		return errors.New("the message is an SNS subscription confirmation; open its SubscribeURL if you expect this topic, and enable raw message delivery")
	}
	return nil
}

func decodeSingle(headers map[string]string, body []byte, base surehook.Event) (sources.SourceMessage, error) {
	out := sources.SourceMessage{{Event: base}}
	var err error
	if out[0].CloudEvent, err = DecodeMessage(headers, body, &out[0].Event); err != nil {
		return nil, err
	}
	return out, nil
}

// IsList reports whether a transform's result is a list.
func IsList(result []byte) bool { return bytes.HasPrefix(result, []byte("[")) }

// DecodeList reads a transform's list of events, each on top of base. A null is skipped, but
// keeps its index, so that skipping an event does not change the IDs of the others.
func DecodeList(list []byte, base surehook.Event) (sources.SourceMessage, error) {
	var out sources.SourceMessage
	s := scanner{b: list}
	err := s.items(func(i int, item []byte) error {
		if i == sources.MaxSourceEvents {
			return fmt.Errorf("the list has more than %d items", sources.MaxSourceEvents)
		}
		if string(item) == "null" {
			return nil
		}
		ev := sources.SourceEvent{Event: base, Index: i}
		if err := Decode(item, "", &ev.Event); err != nil {
			return fmt.Errorf("the event at index %d of the list: %w", i, err)
		}
		out = append(out, ev)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// notJSONHint explains why a transform finds no fields in a body.
func notJSONHint(body []byte) string {
	if json.Valid(bytes.TrimPrefix(body, []byte(usertext.BOM))) {
		return ""
	}
	return "; the body is not valid JSON"
}

func deriveID(out *sources.SourceEvent, sourceName string, m *source.Message) {
	identity := m.Identity
	if identity == "" {
		identity = rand.Text()
		out.RandomID = true
	}
	out.DeriveID(sourceName, identity)
	if !m.Time.IsZero() {
		out.Event.ID = timeOrdered(out.Event.ID, m.Time, m.Block)
	}
	out.Redelivery = !m.ProducerIdentity
}

// timeOrdered replaces the start of a derived ID's digest with a time, so that the store
// appends to its index of IDs instead of writing all over it. A block does the same for the
// rows of one bulk insert, which have the same time. The format must never change.
func timeOrdered(id string, at time.Time, block string) string {
	const digits = 12
	prefix, digest, _ := strings.Cut(id, "_")
	const hexDigits = "0123456789ABCDEF"
	var stamp [digits]byte
	millis := at.UnixMilli()
	for i := digits - 1; i >= 0; i-- {
		stamp[i] = hexDigits[millis&15]
		millis >>= 4
	}
	start := string(stamp[:])
	if block != "" {
		sum := sha256.Sum256([]byte(block))
		start += base32.HexEncoding.EncodeToString(sum[:3])[:4]
	}
	return prefix + "_" + start + digest[len(start):]
}
