package request

import (
	"cmp"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/text/rawjson"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
)

// Parcel is an event on its way to any number of endpoints. Each envelope is
// rendered once and shared: a pure function of stored columns, so the bytes of
// a delivery are the same on every attempt, whatever process makes it.
type Parcel struct {
	event  *surehook.Event
	erased atomic.Bool // its data is gone from the store: no request may hold it any more
	bodies [2 * forms]atomic.Pointer[[]byte]
	tail   atomic.Pointer[[]byte] // of the purple-wolf envelope, whose head is another on each attempt
}

const forms = 8 // of bodies

// NewParcel returns a parcel as a value, so that its owner can embed it.
func NewParcel(e *surehook.Event) Parcel { return Parcel{event: e} }

// Event returns the event, which must not be changed.
func (p *Parcel) Event() *surehook.Event { return p.event }

// Erase notes that the event's data is gone from the store. Later attempts make no request.
func (p *Parcel) Erase() { p.erased.Store(true) }

// Erased reports whether the event is erased.
func (p *Parcel) Erased() bool { return p.event.Erased || p.erased.Load() }

// body gives the body under a webhook-id, which is the event's id or its alias.
func (p *Parcel) body(env surehook.Envelope, id string) []byte {
	slot := p.bodySlot(env, id)
	if b := slot.Load(); b != nil {
		return *b
	}
	b := Render(p.event, env, id)
	slot.Store(&b)
	return b
}

func (p *Parcel) bodySlot(env surehook.Envelope, id string) *atomic.Pointer[[]byte] {
	if id != p.event.ID {
		return &p.bodies[forms+envelopeIndex(env)]
	}
	return &p.bodies[envelopeIndex(env)]
}

func envelopeIndex(env surehook.Envelope) int {
	switch env {
	case surehook.EnvelopePayload:
		return 1
	case surehook.EnvelopeThin:
		return 2
	case surehook.EnvelopeCloudEvents:
		return 3
	case surehook.EnvelopePylota:
		return 4
	case surehook.EnvelopeSentinel:
		return 5
	case surehook.EnvelopeSvixOperational:
		return 6
	case mcpevents.Envelope:
		return 7
	}
	return 0
}

// Render makes an event's body in an envelope, under a webhook-id. The caller's
// data is copied into it byte for byte.
func Render(e *surehook.Event, env surehook.Envelope, id string) []byte {
	data := e.Content()
	if len(data) == 0 {
		data = []byte("null")
	}
	if env == surehook.EnvelopePayload {
		return data
	}
	b := make([]byte, 0, len(data)+len(id)+len(e.Type)+128)
	switch env {
	case surehook.EnvelopeThin:
		b = rawjson.AppendMember(append(b, '{'), "id", id)
		b = rawjson.AppendMember(append(b, ','), "type", e.Type)
		b = timeMember(append(b, ','), "timestamp", e.OccurredAt)
		return append(b, '}')
	case surehook.EnvelopeCloudEvents:
		if attributes, content, base64, ok := surehook.SplitCloudEvent(e.Data); ok {
			return originalCloudEvent(b, e, id, attributes, content, base64)
		}
		b = append(b, `{"specversion":"1.0",`...)
		b = rawjson.AppendMember(b, "id", id)
		b = rawjson.AppendMember(append(b, ','), "source", source(e))
		b = rawjson.AppendMember(append(b, ','), "type", e.Type)
		if len(e.Subjects) > 0 {
			b = rawjson.AppendMember(append(b, ','), "subject", e.Subjects[0])
		}
		b = timeMember(append(b, ','), "time", e.OccurredAt)
		b = append(b, `,"datacontenttype":"application/json","data":`...)
		return append(append(b, data...), '}')
	case surehook.EnvelopeSvixOperational:
		b = rawjson.AppendMember(append(b, '{'), "type", svixid.OperationalName(e.Type))
		return append(append(append(b, `,"data":`...), data...), '}')
	case surehook.EnvelopeSentinel:
		return sentinelBody(e, id, data)
	case mcpevents.Envelope:
		return subscriptionBody(b, e, id, data)
	case surehook.EnvelopePylota:
		return append(append(pylotaHead(b, e, id), data...), '}')
	}
	b = rawjson.AppendMember(append(b, '{'), "id", id)
	b = rawjson.AppendMember(append(b, ','), "type", e.Type)
	b = timeMember(append(b, ','), "timestamp", e.OccurredAt)
	b = append(b, `,"data":`...)
	return append(append(b, data...), '}')
}

// PylotaVersion is the envelope's api_version unless the operator sets another one.
// Each event keeps the one that it was accepted under.
const PylotaVersion = "2026-10-01"

// pylotaHead is all of the envelope before the data. What an event hasn't is null.
func pylotaHead(b []byte, e *surehook.Event, id string) []byte {
	b = rawjson.AppendMember(append(b, '{'), "id", id)
	b = rawjson.AppendMember(append(b, ','), "type", e.Type)
	b = rawjson.AppendMember(append(b, ','), "api_version", cmp.Or(e.APIVersion, PylotaVersion))
	b = timeMember(append(b, ','), "occurred_at", e.OccurredAt)
	b = rawjson.AppendMemberOrNull(append(b, ','), "tenant_id", e.Tenant)
	b = rawjson.AppendMemberOrNull(append(b, ','), "identity_id", e.Identity)
	if e.Sequence == 0 {
		return append(b, `,"sequence":null,"data":`...)
	}
	b = strconv.AppendInt(append(b, `,"sequence":`...), e.Sequence, 10)
	return append(b, `,"data":`...)
}

// Timestamp is how times stand in bodies: RFC 3339, UTC, milliseconds.
func Timestamp(t time.Time) string { return string(appendTimestamp(make([]byte, 0, 32), t)) }

// appendTimestamp adds the milliseconds itself, because package time has a fast
// path only for its predefined RFC 3339 layouts.
func appendTimestamp(b []byte, t time.Time) []byte {
	b = t.UTC().AppendFormat(b, time.RFC3339)
	b = b[:len(b)-len("Z")]
	ms := t.Nanosecond() / int(time.Millisecond)
	return append(b, '.', byte('0'+ms/100), byte('0'+ms/10%10), byte('0'+ms%10), 'Z')
}

// timeMember appends a JSON member whose value is a Timestamp.
func timeMember(b []byte, name string, t time.Time) []byte {
	b = append(b, '"')
	b = append(b, name...)
	b = append(b, `":"`...)
	return append(appendTimestamp(b, t), '"')
}
