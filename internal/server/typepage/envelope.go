package typepage

import (
	"cmp"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/schema/apidoc"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// Envelope describes the body around an event's data. The engine builds the bodies, and a
// test compares real deliveries with this description.
type Envelope struct {
	Members []Member // none if the body is the data alone
	Data    string   // the member that holds the data
	// Added lists members that are put into the data, replacing any of the same name. Such
	// an envelope moves data that is not an object to the member "value".
	Added []Member
	// Stamp is a member that is set in a body without an envelope, if that is an object.
	Stamp     *Member
	OmitsData bool
}

// Member is a field of an envelope.
type Member = apidoc.EnvelopeMember

// DataName is what a page calls the event's data.
func (e Envelope) DataName() string { return cmp.Or(e.Data, "body") }

// Body returns the envelope of the sender's requests, with the time field of a custom profile.
func (s Sender) Body() Envelope {
	var timestamp *surehook.BodyTimestamp
	if d := s.Profile.Definition; d != nil {
		timestamp = d.BodyTimestamp
	}
	return BodyOf(s.Profile.EnvelopeOf(s.endpoint()), timestamp)
}

// BodyOf describes an envelope. timestamp may be nil.
func BodyOf(kind surehook.Envelope, timestamp *surehook.BodyTimestamp) Envelope {
	e := envelopeOf(kind)
	if timestamp == nil {
		return e
	}
	value := profiles.Placeholder(timestamp.Value)
	stamp := Member{Name: timestamp.Field, Type: "integer", Description: wire.Meaning(value)}
	if value == profiles.TimestampRFC3339 {
		stamp.Type = "string"
		stamp.Format = "date-time"
	}
	switch i := slices.IndexFunc(e.Members, func(m Member) bool { return m.Name == stamp.Name }); {
	case len(e.Members) == 0:
		e.Stamp = &stamp
	case i < 0:
		e.Members = append(e.Members, stamp)
	default:
		e.Members[i] = stamp
		e.OmitsData = e.OmitsData || stamp.Name == e.Data
	}
	return e
}

func envelopeOf(kind surehook.Envelope) Envelope {
	if kind.PurpleWolf() {
		kind = surehook.EnvelopePurpleWolf // all versions have the same members
	}
	id := func(name string) Member {
		return Member{Name: name, Type: "string", HasID: true, Description: "The event's ID, which is the same on every attempt."}
	}
	typeName := func(name string) Member {
		return Member{Name: name, Type: "string", HasTypeName: true, Description: "The event type's name."}
	}
	occurred := func(name string) Member {
		return Member{Name: name, Type: "string", Format: "date-time", Description: "When the event occurred."}
	}
	data := Member{Name: "data", Description: "The event's data."}
	switch kind {
	case surehook.EnvelopeThin:
		return Envelope{Data: "data", OmitsData: true, Members: []Member{id("id"), typeName("type"), occurred("timestamp")}}
	case surehook.EnvelopeCloudEvents:
		return Envelope{Data: "data", Members: []Member{
			{Name: "specversion", Type: "string", Constant: "1.0", Description: "The version of CloudEvents: 1.0."},
			id("id"),
			{Name: "source", Type: "string", Description: "Where the event came from."},
			typeName("type"),
			{Name: "subject", Type: "string", Optional: true, Description: "The resource that the event is about."},
			occurred("time"),
			{Name: "datacontenttype", Type: "string", Constant: "application/json", Description: "The media type of the data."},
			data}}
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
