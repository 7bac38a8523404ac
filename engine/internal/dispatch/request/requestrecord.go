package request

import (
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/bodyformat"
	"github.com/surehook/surehook/internal/core/credential"
	"github.com/surehook/surehook/internal/core/destination"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/expr"
)

// Attempt.RequestRecord holds the parts of a request that cannot be derived from the
// event and the attempt: the CRC-32 of the body, one byte of flags, and the fields
// below, separated by newlines. It contains no credentials and no signature.
const (
	fieldURL      = iota // masked
	fieldProfile         // empty for standard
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

var testHeader = egress.Field{Name: "webhook-test", Value: "true"}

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
	fields := [recordFields]string{fieldURL: credential.MaskURL(r.URL), fieldProfile: omitStandard(r.Profile),
		fieldEnvelope: omitStandard(string(r.Envelope)), fieldUserAgent: s.userAgent(r),
		fieldHeaderNames: strings.Join(slices.Sorted(maps.Keys(r.customHeaders())), " "), fieldMethod: r.Method}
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
	r.header = append(r.header, testHeader)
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

// SentRequest rebuilds an attempt's request from its record and its event. It returns
// nil if the attempt has no record. transformed is the result of the endpoint's
// current transform, or nil. The values of a request transform are left out.
func SentRequest(a *surehook.Attempt, stored *surehook.Event, transformed []byte) *surehook.SentRequest {
	return Rebuild(a, stored, expr.Plan{Body: transformed})
}

// Rebuild is SentRequest with the results of both transforms. plan.Request must be nil
// unless it comes from the expression that the attempt used; see ComputedBy.
func Rebuild(a *surehook.Attempt, stored *surehook.Event, plan expr.Plan) *surehook.SentRequest {
	record, batch := cutBatchName(a.RequestRecord)
	if len(record) <= crc32.Size {
		return nil
	}
	flags := record[crc32.Size]
	var fields [recordFields]string
	if copy(fields[:], strings.Split(string(record[crc32.Size+1:]), "\n")) < requiredFields {
		return nil
	}
	event := *stored
	event.Type = cmp.Or(fields[fieldTestType], event.Type)
	e := &surehook.Endpoint{ID: a.EndpointID, Profile: fields[fieldProfile], Headers: map[string]string{},
		Envelope: cmp.Or(surehook.Envelope(fields[fieldEnvelope]), surehook.EnvelopeStandard)}
	if flags&flagTenantScope != 0 {
		e.Tenant = event.Tenant
	}
	for name := range strings.FieldsSeq(fields[fieldHeaderNames]) {
		switch {
		case strings.EqualFold(name, "Content-Type"):
			e.Headers[name] = cmp.Or(fields[fieldContentType], credential.Hidden)
		case name == fields[fieldTimestampHeader]:
			e.Headers[name] = strconv.FormatInt(a.CreatedAt.Unix(), 10)
		default:
			e.Headers[name] = credential.Hidden
		}
	}
	if flags&flagTransformed != 0 {
		e.Transform = credential.Hidden
	}
	r := describe(e)
	r.transformed = plan.Body
	if flags&flagTenantHeader == 0 {
		r.profile.TenantHeader = "" // earlier releases did not send it
	}
	if flags&flagTypeHeader == 0 {
		r.profile.TypeHeader = ""
	}
	if r.profile.BareIDs {
		r.verbatimIDs = sentVerbatimIDs(*r, &event, a)
	}
	r.header = r.staticHeader(fields[fieldUserAgent])
	sent := &surehook.SentRequest{Method: cmp.Or(fields[fieldMethod], http.MethodPost), URL: fields[fieldURL], EventType: event.Type}
	if plan.Request != nil {
		r.addComputed(plan.Request)
		sent.URL = extendURL(sent.URL, plan.Request)
	} else {
		sent.Incomplete = flags&flagComputed != 0
	}
	if event.Erased || sent.Incomplete { // the missing values may have replaced forwarded headers
		event.Headers = nil
	}
	if a.Test {
		r.header = append(r.header, testHeader)
	}
	header := r.fields(&event, a, credential.Hidden, flags&flagTraceparent != 0)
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

// Preview returns the request of an attempt that is not made, as SentRequest
// would show it afterwards, without the body. computed may be nil.
func (s *Sender) Preview(e *surehook.Endpoint, ev *surehook.Event, a surehook.Attempt, computed *expr.RequestParts) *surehook.SentRequest {
	r := describe(e)
	r.snapshot = s.snapshot(r)
	a.EndpointID = e.ID
	a.RequestRecord = r.requestRecord(nil)
	if e.Batch.Enabled() {
		a.RequestRecord = r.batchOfOne(ev, nil).record(0)
	}
	return Rebuild(&a, ev, expr.Plan{Request: computed})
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
