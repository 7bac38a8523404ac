package typepage

import (
	"cmp"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/profile"
)

// Envelope describes the body around an event's data. The engine builds the bodies, and a
// test compares real deliveries with this description.
type Envelope struct {
	Members []Member // none if the body is the data alone
	Data    string   // the member that holds the data
	// Added lists members that are put into the data, replacing any of the same name. Such
	// an envelope moves data that is not an object to the member "value".
	Added []Member
}

// Member is a field of an envelope.
type Member struct {
	Name        string
	Type        string // a JSON Schema type; empty for the data
	Format      string
	Nullable    bool
	Optional    bool
	HasTypeName bool // its value is the event type's name
	Description string
}

// DataName is what a page calls the event's data.
func (e Envelope) DataName() string { return cmp.Or(e.Data, "body") }

// EnvelopeOf returns the envelope of a profile's endpoints, unless they choose another one.
func EnvelopeOf(p profile.Profile) Envelope {
	id := func(name string) Member {
		return Member{Name: name, Type: "string", Description: "The event's ID, which is the same on every attempt."}
	}
	typeName := func(name string) Member {
		return Member{Name: name, Type: "string", HasTypeName: true, Description: "The event type's name."}
	}
	occurred := func(name string) Member {
		return Member{Name: name, Type: "string", Format: "date-time", Description: "When the event occurred."}
	}
	data := Member{Name: "data", Description: "The event's data."}
	switch p.Envelope {
	case surehook.EnvelopePayload:
		return Envelope{}
	case surehook.EnvelopePylota:
		return Envelope{Data: "data", Members: []Member{id("id"), typeName("type"),
			{Name: "api_version", Type: "string", Description: "The API version under which the event was created."},
			occurred("occurred_at"),
			{Name: "tenant_id", Type: "string", Nullable: true, Description: "The account that the event belongs to."},
			{Name: "identity_id", Type: "string", Nullable: true, Description: "The identity that the event belongs to."},
			{Name: "sequence", Type: "integer", Nullable: true, Description: "The event's position among its owner's events."},
			data}}
	case surehook.EnvelopeSentinel:
		return Envelope{Data: "data", Members: []Member{id("eventId"), typeName("name"), occurred("timestamp"),
			{Name: "data", Description: "The event's data, with subject and summary added. Data that is not an object is in data.value."},
			{Name: "cursor", Type: "null", Description: "Always null."},
			{Name: "truncated", Type: "boolean", Optional: true, Description: "True if the event was too large. Then data has only subject and summary."}},
			Added: []Member{
				{Name: "subject", Type: "string", Description: "The resource that the event is about, or empty."},
				{Name: "summary", Type: "string", Description: "A short description of the event, or empty."}}}
	case surehook.EnvelopePurpleWolf:
		return Envelope{Data: "event", Members: []Member{
			{Name: "schema", Type: "string", Description: "The name and version of this envelope."},
			id("event_id"),
			{Name: "delivery_id", Type: "string", Description: "The ID of this attempt."},
			{Name: "delivered_at", Type: "string", Format: "date-time", Description: "When this attempt was made."},
			{Name: "attempt", Type: "integer", Description: "The attempt's number, starting at 1."},
			{Name: "labels", Type: "object", Optional: true, Description: "The labels of an audit event."},
			{Name: "source", Type: "object", Description: "Where the event came from."},
			{Name: "event", Description: "The event's data."}}}
	}
	return Envelope{Data: "data", Members: []Member{id("id"), typeName("type"), occurred("timestamp"), data}}
}

// Header is a request header that a profile sends.
type Header struct {
	Name        string
	Optional    bool
	Description string
}

// HeadersOf lists the headers of a profile's requests, except for those of HTTP itself.
func HeadersOf(p profile.Profile) []Header {
	all := []Header{
		{Name: p.IDHeader, Description: "The event's ID, which is the same on every attempt. Use it to detect duplicates."},
		{Name: p.TimestampHeader, Description: "When this attempt was signed, in Unix seconds."},
		{Name: p.SignatureHeader, Description: "The signature of the request."},
		{Name: p.AttemptHeader, Description: "The attempt's number, starting at 1."},
		{Name: p.DeliveryHeader, Description: "The ID of this attempt."},
		{Name: p.SchemaHeader, Description: "The name and version of the envelope."},
		{Name: p.SubscriptionHeader, Description: "The ID of your endpoint."},
		{Name: p.TypeHeader, Description: "The event type's name."},
		{Name: p.TimeHeader, Description: "When the event occurred, in RFC 3339 format."},
		{Name: p.SequenceHeader, Optional: true, Description: "The event's position among its owner's events, if it has one."},
		{Name: p.TenantHeader, Optional: true, Description: "The account that the event belongs to, if the endpoint serves several accounts."},
	}
	if p.SvixHeaders {
		all = append(all,
			Header{Name: "svix-id", Description: "The same as " + p.IDHeader + "."},
			Header{Name: "svix-timestamp", Description: "The same as " + p.TimestampHeader + "."},
			Header{Name: "svix-signature", Description: "The same as " + p.SignatureHeader + "."})
	}
	var sent []Header
	for _, h := range all {
		if h.Name != "" {
			sent = append(sent, h)
		}
	}
	return sent
}
