// Package wire builds the headers of every webhook request: those that are sent, those that
// are shown in previews, history and the catalog, and those that the CLI sends itself.
// See docs/adr/0043-custom-profiles.md.
package wire

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/wire/hmacsig"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// Media types of the CloudEvents envelope.
const (
	CloudEventType      = "application/cloudevents+json"
	CloudEventBatchType = "application/cloudevents-batch+json"
)

// Request has the values of one request. A header whose value is empty is not sent.
type Request struct {
	ID         string // of the event or the batch, as the endpoint gets it
	Type       string
	Tenant     string
	OccurredAt string // in the form of a header
	Sequence   int64
	DeliveryID string // empty: derived from the event and the endpoint

	AttemptID string // see AttemptUUID
	Number    int    // of the attempt, from 1; 0 for a batch
	Time      time.Time
	Test      bool
	URL       string // empty: the endpoint's
	Body      []byte

	ContentType  string            // replaces the endpoint's, if it is set
	Computed     []egress.Field    // by a request transform
	Trace        string            // the traceparent to pass on
	TraceState   string            // the tracestate to pass on, unless the endpoint sets its own
	EventHeaders map[string]string // see Forwarded
}

// Builder builds the headers of one endpoint's requests. It is safe for concurrent use.
type Builder struct {
	endpoint  *surehook.Endpoint
	profile   *profiles.Profile
	envelope  surehook.Envelope
	templates []header       // the profile's headers
	static    []egress.Field // the defaults and the endpoint's headers
}

// NewBuilder returns the builder of an endpoint with a profile. Neither may change afterward.
func NewBuilder(e *surehook.Endpoint, p *profiles.Profile, userAgent string) *Builder {
	b := &Builder{endpoint: e, profile: p, envelope: p.EnvelopeOf(e)}
	if p.Definition == nil {
		b.templates = builtInHeaders(p, e.Scope())
	} else {
		b.templates = customHeaders(p.Definition)
	}
	contentType := "application/json"
	if b.envelope == surehook.EnvelopeCloudEvents {
		contentType = CloudEventType
	}
	b.static = []egress.Field{{Name: "Content-Type", Value: contentType}, {Name: "User-Agent", Value: userAgent}, {Name: "Accept", Value: "*/*"}}
	for _, h := range b.templates {
		b.removeStatic(h.name)
	}
	// A header that is not valid stays, so that the request fails with that reason.
	own := OwnHeaders(e)
	for _, name := range slices.Sorted(maps.Keys(own)) {
		if sendsOwn(p, name) {
			b.removeStatic(name)
			b.templates = slices.DeleteFunc(b.templates, func(h header) bool { return strings.EqualFold(h.name, name) })
			b.static = append(b.static, egress.Field{Name: name, Value: own[name]})
		}
	}
	return b
}

func (b *Builder) removeStatic(name string) {
	b.static = slices.DeleteFunc(b.static, func(f egress.Field) bool { return strings.EqualFold(f.Name, name) })
}

// Build returns a request's headers in order, and its signatures for redaction. Without keys,
// each header that has a signature or the secret is credential.Hidden. The value of an
// Authorization header for OAuth 2.0 or basic authentication is always left for the caller.
func (b *Builder) Build(r *Request, keys *Keys) ([]egress.Field, Signatures) {
	v := values{Request: *r, builder: b, keys: keys, timestamp: strconv.FormatInt(r.Time.Unix(), 10)}
	if keys != nil && keys.signer != nil {
		v.signed.builtIn = keys.signer.Sign(r.ID, r.Time.Unix(), r.Body)
	}
	const optional = 2 // a test's header and traceparent, or a batch's size
	fields := make([]egress.Field, 0, len(b.templates)+len(b.static)+len(r.Computed)+len(r.EventHeaders)+optional)
	for i := range b.templates {
		if value := v.header(&b.templates[i]); value != "" {
			fields = append(fields, egress.Field{Name: b.templates[i].name, Value: value})
		}
	}
	fields = append(fields, b.static...)
	fields = append(fields, r.Computed...)
	if r.Test && b.profile.Definition == nil {
		fields = append(fields, egress.Field{Name: testHeader, Value: "true"})
	}
	if r.ContentType != "" {
		set(fields, "Content-Type", r.ContentType)
	}
	if keys != nil && keys.Secondary != nil {
		prefix, digest := hmacsig.Sign(keys.Secondary, r.Time, r.Body)
		v.signed.digests = append(v.signed.digests, digest)
		set(fields, keys.Secondary.Header, prefix+digest)
	}
	if s := b.endpoint.Credentials.SecondarySignature; s != nil {
		set(fields, s.TimestampHeader, v.timestamp)
	}
	if r.Trace != "" {
		fields = append(fields, egress.Field{Name: "traceparent", Value: r.Trace})
	}
	if r.TraceState != "" && !slices.ContainsFunc(fields, func(f egress.Field) bool { return strings.EqualFold(f.Name, "tracestate") }) {
		fields = append(fields, egress.Field{Name: "tracestate", Value: r.TraceState})
	}
	return append(fields, Forwarded(b.endpoint, b.profile, r.EventHeaders, r.Computed)...), v.signed
}

func set(fields []egress.Field, name, value string) {
	for i := range fields {
		if strings.EqualFold(fields[i].Name, name) {
			fields[i].Value = value
		}
	}
}

// values resolves the placeholders of one request.
type values struct {
	Request   // a copy, so that the caller's can stay on its stack
	builder   *Builder
	keys      *Keys
	timestamp string
	signed    Signatures
}

func (v *values) header(h *header) string {
	if h.secret && v.keys == nil {
		return credential.Hidden
	}
	signature := v.signed.builtIn
	if s := h.signature; s != nil {
		before := v.expand(s.before, "")
		after := v.expand(s.after, "")
		first := len(v.signed.digests)
		for _, key := range v.keys.signing(s) {
			v.signed.digests = append(v.signed.digests, hmacsig.Digest(s.Algorithm, s.Encoding, key, before, v.Body, after))
		}
		signature = strings.Join(v.signed.digests[first:], s.Separator)
	}
	// A placeholder at either end may be empty, and HTTP/2 refuses surrounding spaces.
	return strings.Trim(v.expand(h.value, signature), " ")
}

func (v *values) expand(t profiles.Template, signature string) string {
	var text string
	for _, part := range t {
		switch part.Placeholder {
		case "":
			text += part.Text
		case profiles.Signature:
			text += signature
		default:
			text += v.of(part.Placeholder)
		}
	}
	return text
}

func (v *values) of(p profiles.Placeholder) string {
	e := v.builder.endpoint
	switch p {
	case profiles.ID:
		return v.ID
	case profiles.Type:
		return v.Type
	case profiles.Tenant:
		return v.Tenant
	case profiles.Endpoint:
		return cmp.Or(e.UID, e.ID)
	case profiles.DeliveryID:
		if v.DeliveryID == "" { // several headers may have it
			v.DeliveryID = deliveryUUID(e.ID, v.Tenant, v.ID)
		}
		return v.DeliveryID
	case profiles.AttemptID:
		return v.AttemptID
	case profiles.Retry:
		return positive(int64(v.Number - 1))
	case profiles.URL:
		return cmp.Or(v.URL, e.URL)
	case profiles.Path:
		return RequestPath(cmp.Or(v.URL, e.URL))
	case profiles.Method:
		return cmp.Or(e.Method, http.MethodPost)
	case profiles.Timestamp:
		return v.timestamp
	case profiles.TimestampMS, profiles.TimestampRFC3339:
		return formatTime(p, v.Time)
	case profiles.Secret:
		return string(v.keys.secrets[0])
	case attemptNumber:
		return positive(int64(v.Number))
	case occurredAt:
		return v.OccurredAt
	case sequence:
		return positive(v.Sequence)
	case endpointID:
		return e.ID
	case schema:
		return string(v.builder.envelope)
	default:
		return ""
	}
}

func positive(n int64) string {
	if n <= 0 {
		return ""
	}
	return strconv.FormatInt(n, 10)
}
