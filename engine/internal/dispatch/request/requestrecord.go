package request

import (
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/event/bodyformat"
	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/destination"
	"github.com/surehook/surehook/internal/core/wire/hmacsig"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// Attempt.RequestRecord holds the parts of a request that cannot be derived from the
// event and the attempt: the CRC-32 of the body, one byte of flags, and the fields
// below, separated by newlines. It contains no credentials and no signature.
const (
	fieldURL      = iota // masked
	fieldProfile         // empty for standard; see recordedProfile
	fieldEnvelope        // empty for standard
	fieldUserAgent
	fieldHeaderNames // of the custom headers, separated by spaces
	fieldTestType    // the event type that a test was sent as

	// The remaining fields are omitted if all of them are empty.
	fieldMethod           // empty for POST
	fieldContentType      // the custom header, which is not a credential
	fieldTimestampHeader  // the name of the secondary signature's timestamp header
	fieldDestination      // its type
	fieldRequestTransform // its fingerprint; omitted if there is none
	recordFields

	requiredFields = fieldTestType + 1
)

// maxRecordedContentType keeps records small. Attempt details hide a longer header.
const maxRecordedContentType = 200

const (
	flagTenantScope = 1 << iota
	flagTraceparent
	flagTransformed
	flagTenantHeader
	flagTypeHeader
	flagComputed
)

// snapshot encodes the part of the record that all of a route's attempts share.
func (s *Sender) snapshot(r *Route) string {
	var flags byte
	if r.Scope() == surehook.ScopeTenant {
		flags |= flagTenantScope
	}
	if r.Transform != "" {
		flags |= flagTransformed
	}
	if r.namesTenant() {
		flags |= flagTenantHeader
	}
	if r.profile.TypeHeader != "" {
		flags |= flagTypeHeader
	}
	if s.opt.CarryTrace {
		flags |= flagTraceparent
	}
	fields := [recordFields]string{fieldURL: credential.MaskURL(r.URL), fieldProfile: r.recordedProfile(),
		fieldEnvelope: omitStandard(string(r.Envelope)), fieldUserAgent: s.userAgent(r),
		fieldHeaderNames: strings.Join(slices.Sorted(maps.Keys(wire.OwnHeaders(r.Endpoint))), " "), fieldMethod: r.Method}
	if r.profile.Definition != nil {
		fields[fieldEnvelope] = omitStandard(string(r.envelope))
	}
	if contentType := bodyformat.ContentType(r.Endpoint); recordable(contentType) {
		fields[fieldContentType] = contentType
	}
	if secondary := r.Credentials.SecondarySignature; secondary != nil {
		fields[fieldTimestampHeader] = secondary.TimestampHeader
	}
	if to := r.Credentials.Destination; to != nil {
		fields[fieldDestination] = string(to.Type)
	}
	used := fields[:fieldRequestTransform]
	if r.RequestTransform != "" {
		flags |= flagComputed
		fields[fieldRequestTransform] = fingerprint(r.RequestTransform)
		used = fields[:]
	}
	if strings.Join(fields[requiredFields:], "") == "" {
		used = fields[:requiredFields]
	}
	return string([]byte{flags}) + strings.Join(used, "\n")
}

// formatMarker starts the recorded profile of an attempt with a custom one.
const formatMarker = "@"

// recordedProfile returns a built-in profile's name. A custom profile can be replaced, so it is
// recorded as the ID of its wire format, and then the endpoint's uid if requests carry that.
func (r *Route) recordedProfile() string {
	if mcpevents.IsProfile(r.Profile) {
		return r.Profile + " " + r.UID
	}
	if r.profile.Definition == nil {
		return omitStandard(r.Profile)
	}
	recorded := formatMarker + profiles.FormatID(r.profile.Definition)
	if r.profile.Uses(profiles.Endpoint) {
		recorded += " " + r.UID
	}
	return recorded
}

// FormatID returns the profiles.FormatID of an attempt's custom profile, or "" if it had none.
func FormatID(a *surehook.Attempt) string {
	_, _, fields, _ := parseRecord(a)
	name, _, _ := strings.Cut(fields[fieldProfile], " ")
	if id, ok := strings.CutPrefix(name, formatMarker); ok {
		return id
	}
	return ""
}

func parseRecord(a *surehook.Attempt) (flags byte, batch *batchName, fields [recordFields]string, ok bool) {
	record, batch := cutBatchName(a.RequestRecord)
	if len(record) <= crc32.Size {
		return 0, nil, fields, false
	}
	n := copy(fields[:], strings.Split(string(record[crc32.Size+1:]), "\n"))
	return record[crc32.Size], batch, fields, n >= requiredFields
}

// recordable also excludes a value that could not be decrypted.
func recordable(contentType string) bool {
	return len(contentType) <= maxRecordedContentType && egress.ValidHeader("Content-Type", contentType)
}

func omitStandard(name string) string {
	if name == "standard" {
		return ""
	}
	return name
}

// MarkTest makes the route send and record a test of the given event type.
func (r *Route) MarkTest(eventType string) {
	r.test = true
	if r.snapshot != "" { // a route that cannot send has none
		fields := strings.Split(r.snapshot[1:], "\n")
		fields[fieldTestType] = eventType
		r.snapshot = r.snapshot[:1] + strings.Join(fields, "\n")
	}
	if r.auth != nil {
		r.auth.Test = true
	}
}

func (r *Route) requestRecord(body []byte) []byte {
	record := make([]byte, 0, crc32.Size+len(r.snapshot))
	return append(binary.BigEndian.AppendUint32(record, crc32.ChecksumIEEE(body)), r.snapshot...)
}

// Rebuild returns an attempt's request from its record and its event, or nil if it has no record.
// plan has the results of the endpoint's current transforms. plan.Request must be nil unless it
// comes from the expression that the attempt used; see ComputedBy. format is the wire format that
// FormatID names. If that is needed and nil, the request lacks the profile's headers.
func Rebuild(a *surehook.Attempt, stored *surehook.Event, plan expr.Plan, format *surehook.ProfileDefinition) *surehook.SentRequest {
	flags, batch, fields, ok := parseRecord(a)
	if !ok {
		return nil
	}
	event := *stored
	event.Type = cmp.Or(fields[fieldTestType], event.Type)
	e := recordedEndpoint(a, flags, &fields)
	e.ProfileDefinition = format
	if flags&flagTenantScope != 0 {
		e.Tenant = event.Tenant
	}
	r := describe(e)
	r.transformed = plan.Body
	r.computed = plan.Request
	r.test = a.Test
	if flags&flagTenantHeader == 0 {
		r.profile.TenantHeader = "" // earlier releases did not send it
	}
	if flags&flagTypeHeader == 0 {
		r.profile.TypeHeader = ""
	}
	if r.profile.BareIDs {
		r.verbatimIDs = sentVerbatimIDs(*r, &event, a)
	}
	r.builder = wire.NewBuilder(e, &r.profile, fields[fieldUserAgent])
	sent := &surehook.SentRequest{Method: cmp.Or(e.Method, http.MethodPost), URL: e.URL, EventType: event.Type}
	if plan.Request != nil {
		sent.URL = extendURL(sent.URL, plan.Request)
	} else {
		sent.Incomplete = flags&flagComputed != 0
	}
	sent.Incomplete = sent.Incomplete || profiles.Missing(e)
	if event.Erased || sent.Incomplete { // the missing values may have replaced forwarded headers
		event.Headers = nil
	}
	header, _ := r.fields(&event, a, nil, flags&flagTraceparent != 0)
	for _, f := range header {
		sent.Headers = append(sent.Headers, surehook.Header(f))
	}
	if to := surehook.DestinationType(fields[fieldDestination]); destination.Known(to) {
		describeMessage(sent, to, &event, header)
	}
	if body := r.body(&Parcel{event: &event}, a); !event.Erased && sentBody(a, body) {
		sent.Body = body
	}
	if batch != nil {
		r.describeBatch(sent, batch, &event, a)
	}
	return sent
}

// recordedEndpoint returns the settings that an attempt recorded, with its credentials hidden.
func recordedEndpoint(a *surehook.Attempt, flags byte, fields *[recordFields]string) *surehook.Endpoint {
	e := &surehook.Endpoint{ID: a.EndpointID, URL: fields[fieldURL], Method: fields[fieldMethod], Headers: map[string]string{},
		Envelope: cmp.Or(surehook.Envelope(fields[fieldEnvelope]), surehook.EnvelopeStandard)}
	e.Profile, e.UID, _ = strings.Cut(fields[fieldProfile], " ")
	for name := range strings.FieldsSeq(fields[fieldHeaderNames]) {
		switch {
		case strings.EqualFold(name, "Content-Type"):
			e.Headers[name] = cmp.Or(fields[fieldContentType], credential.Hidden)
		case name == fields[fieldTimestampHeader]:
			e.Headers[name] = hmacsig.Timestamp(a.CreatedAt)
		default:
			e.Headers[name] = credential.Hidden
		}
	}
	if flags&flagTransformed != 0 {
		e.Transform = credential.Hidden
	}
	return e
}

// Preview returns the request of an attempt that is not made, as Rebuild
// would show it afterwards, without the body. computed may be nil.
func (s *Sender) Preview(e *surehook.Endpoint, ev *surehook.Event, a surehook.Attempt, computed *expr.RequestParts) *surehook.SentRequest {
	r := describe(e)
	r.snapshot = s.snapshot(r)
	a.EndpointID = e.ID
	a.RequestRecord = r.requestRecord(nil)
	if e.Batch.Enabled() {
		a.RequestRecord = r.batchOfOne(ev, nil).record(0)
	}
	return Rebuild(&a, ev, expr.Plan{Request: computed}, e.ProfileDefinition)
}

// Example returns the whole request of an attempt that is not made, signed with the given keys.
func (s *Sender) Example(e *surehook.Endpoint, ev *surehook.Event, a *surehook.Attempt, keys *wire.Keys) *surehook.SentRequest {
	r := describe(e)
	r.builder = wire.NewBuilder(e, &r.profile, s.userAgent(r))
	r.keys = keys
	sent := &surehook.SentRequest{Method: cmp.Or(e.Method, http.MethodPost), URL: e.URL, EventType: ev.Type, Body: r.body(&Parcel{event: ev}, a)}
	header, _ := r.fields(ev, a, sent.Body, false)
	for _, f := range header {
		sent.Headers = append(sent.Headers, surehook.Header(f))
	}
	return sent
}

// sentBody reports whether body is the one that an attempt with a record sent.
func sentBody(a *surehook.Attempt, body []byte) bool {
	return crc32.ChecksumIEEE(body) == binary.BigEndian.Uint32(a.RequestRecord)
}

// sentVerbatimIDs reports whether an attempt sent the publisher's ID in place of a ULID.
// The record's flags are all in use, so the checksum of the body decides.
func sentVerbatimIDs(r Route, ev *surehook.Event, a *surehook.Attempt) bool {
	r.verbatimIDs = true
	return sentBody(a, r.body(&Parcel{event: ev}, a))
}

// Transformed reports whether an attempt's body came from a transform.
func Transformed(a *surehook.Attempt) bool {
	return len(a.RequestRecord) > crc32.Size && a.RequestRecord[crc32.Size]&flagTransformed != 0
}
