package request

import (
	"bytes"
	"encoding/json"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/wire"
)

// fields returns the headers of one attempt.
func (r *Route) fields(ev *surehook.Event, a *surehook.Attempt, body []byte, trace bool) ([]egress.Field, wire.Signatures) {
	req := wire.Request{Type: ev.Type, Tenant: ev.Tenant, Sequence: ev.Sequence, AttemptID: r.id(a.ID), Number: a.Number, Time: a.CreatedAt,
		Test: r.test, Body: body, Computed: r.computedFields(), EventHeaders: ev.Headers}
	req.ID, _ = r.eventID(ev)
	if r.profile.TimeHeader != "" {
		req.OccurredAt = Timestamp(ev.OccurredAt)
	}
	if r.profile.Definition != nil {
		req.AttemptID = wire.AttemptUUID(a.ID)
	}
	if r.computed != nil {
		req.URL = extendURL(r.URL, r.computed)
	}
	if r.verbatim(ev) {
		req.ContentType = ev.Message.ContentType
	}
	if trace {
		req.Trace = ev.Trace
		req.TraceState = ev.TraceState
	}
	return r.builder.Build(&req, r.keys)
}

// namesTenant reports whether requests say whose event they carry.
func (r *Route) namesTenant() bool { return wire.NamesTenant(&r.profile, r.Scope()) }

// Body is what an endpoint gets of an event by an attempt: in a request, or out of
// its inbox.
func Body(e *surehook.Endpoint, ev *surehook.Event, a *surehook.Attempt) []byte {
	return describe(e).body(&Parcel{event: ev}, a)
}

// Content is the body of an inbox's item.
type Content struct {
	Body   []byte
	Type   string // a message's own content type, or ""
	IsText bool   // Body is a message's raw payload that is not JSON
}

// PulledContent is Body for an inbox. transformed is the value of the endpoint's transform, or nil.
func PulledContent(e *surehook.Endpoint, ev *surehook.Event, a *surehook.Attempt, transformed []byte) Content {
	r := describe(e)
	r.transformed = transformed
	content := Content{Body: r.body(&Parcel{event: ev}, a)}
	if r.verbatim(ev) {
		content.Type = ev.Message.ContentType
		content.IsText = ev.Message.Raw && !json.Valid(content.Body)
	}
	return content
}

// WebhookID is an event's id at an endpoint, as it stands there.
func WebhookID(e *surehook.Endpoint, ev *surehook.Event) string {
	id, _ := describe(e).eventID(ev)
	return id
}

// body is what is sent: the event's bytes, or around them what tells of this
// attempt, where the profile wants that.
func (r *Route) body(p *Parcel, a *surehook.Attempt) []byte {
	body := r.transformed
	switch {
	case body != nil:
	case r.profile.PerAttempt:
		body = r.audit(p, a)
	default:
		body = r.enveloped(p)
	}
	if r.profile.Definition == nil {
		return body
	}
	return wire.StampBody(&r.profile, body, a.CreatedAt)
}

// Compact returns a parcel whose event data points into its rendered body, so
// that a large request in flight keeps one copy of the data alive instead of two.
func (r *Route) Compact(p *Parcel) *Parcel {
	if r.profile.PerAttempt || r.Transform != "" || r.caps(p.event) || p.erased.Load() {
		return p
	}
	event, id := *p.event, p.event.WebhookID(r.Scope())
	body := p.body(r.envelope, id)
	start := len(body) - len(event.Data) - 1 // data is the last member of an envelope
	if start < 0 || !bytes.HasPrefix(body[start:], event.Data) {
		return p
	}
	event.Data = body[start : len(body)-1 : len(body)-1]
	compacted := &Parcel{event: &event}
	compacted.bodySlot(r.envelope, id).Store(&body)
	return compacted
}
