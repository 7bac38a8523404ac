package request

import (
	"bytes"
	"strconv"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
)

// fields lists the header fields of one attempt, by the names that the profile
// has for them, with those that never change last.
func (r *Route) fields(ev *surehook.Event, a *surehook.Attempt, signature string, trace bool) []egress.Field {
	p := &r.profile
	size := len(r.header) + len(ev.Headers) + 9
	if p.SvixHeaders {
		size += 3
	}
	h := make([]egress.Field, 0, size)
	add := func(name, value string) {
		h = append(h, egress.Field{Name: name, Value: value})
	}
	if p.SchemaHeader != "" {
		add(p.SchemaHeader, string(r.envelope))
	}
	if p.SubscriptionHeader != "" {
		add(p.SubscriptionHeader, r.ID)
	}
	id, _ := r.eventID(ev)
	add(p.IDHeader, id)
	if p.DeliveryHeader != "" {
		add(p.DeliveryHeader, r.id(a.ID))
	}
	if p.AttemptHeader != "" {
		add(p.AttemptHeader, strconv.Itoa(a.Number))
	}
	timestamp := strconv.FormatInt(a.CreatedAt.Unix(), 10)
	add(p.TimestampHeader, timestamp)
	add(p.SignatureHeader, signature)
	if p.SvixHeaders {
		add("svix-id", id)
		add("svix-timestamp", timestamp)
		add("svix-signature", signature)
	}
	if p.TypeHeader != "" {
		add(p.TypeHeader, ev.Type)
	}
	if p.TimeHeader != "" {
		add(p.TimeHeader, Timestamp(ev.OccurredAt))
	}
	if p.SequenceHeader != "" && ev.Sequence > 0 {
		add(p.SequenceHeader, strconv.FormatInt(ev.Sequence, 10))
	}
	if r.namesTenant() && ev.Tenant != "" {
		add(p.TenantHeader, ev.Tenant)
	}
	h = append(h, r.header...)
	r.setContentType(h, ev)
	if trace && ev.Trace != "" {
		add("traceparent", ev.Trace)
	}
	return r.appendForwarded(h, ev)
}

// namesTenant reports whether requests say whose event they carry.
func (r *Route) namesTenant() bool {
	return r.profile.TenantHeader != "" && r.Scope() != surehook.ScopeTenant
}

// sign returns the value of an attempt's signature header.
func (r *Route) sign(ev *surehook.Event, a *surehook.Attempt, body []byte) string {
	return r.signer.Sign(ev.WebhookID(r.Scope()), a.CreatedAt.Unix(), body)
}

// Body is what an endpoint gets of an event by an attempt: in a request, or out of
// its inbox.
func Body(e *surehook.Endpoint, ev *surehook.Event, a *surehook.Attempt) []byte {
	return describe(e).body(&Parcel{event: ev}, a)
}

// WebhookID is an event's id at an endpoint, as it stands there.
func WebhookID(e *surehook.Endpoint, ev *surehook.Event) string {
	id, _ := describe(e).eventID(ev)
	return id
}

// body is what is sent: the event's bytes, or around them what tells of this
// attempt, where the profile wants that.
func (r *Route) body(p *Parcel, a *surehook.Attempt) []byte {
	if r.transformed != nil {
		return r.transformed
	}
	if r.profile.PerAttempt {
		return r.audit(p, a)
	}
	return r.enveloped(p)
}

// Compact returns a parcel whose event data points into its rendered body, so
// that a large request in flight keeps one copy of the data alive instead of two.
func (r *Route) Compact(p *Parcel) *Parcel {
	if r.profile.PerAttempt || r.Transform != "" || p.erased.Load() {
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
