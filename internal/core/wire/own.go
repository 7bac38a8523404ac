package wire

import (
	"maps"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/profile"
	"github.com/surehook/surehook/signing"
)

const (
	testHeader    = "webhook-test"
	authorization = "Authorization"
)

// SvixOnlyHeader reports whether a reserved name is free with the svix profile, which
// reserves only the webhook-* headers that are actually sent.
func SvixOnlyHeader(name string) bool {
	switch name = strings.ToLower(name); name {
	case signing.HeaderID, signing.HeaderTimestamp, signing.HeaderSignature, testHeader:
		return false
	}
	return strings.HasPrefix(name, "webhook-")
}

// sendsOwn reports whether one of an endpoint's own headers goes into its requests.
func sendsOwn(p *profiles.Profile, name string) bool {
	if SvixOnlyHeader(name) {
		return p.Name == profile.Svix.Name
	}
	return !accept.ReservedHeader(name) && !p.Reserves(name)
}

// SendsBasicAuth is false if an endpoint's own Authorization header replaces its basic
// authentication. Only the svix profile allows both.
func SendsBasicAuth(e *surehook.Endpoint) bool {
	for name := range e.Headers {
		if strings.EqualFold(name, authorization) {
			return false
		}
	}
	return e.Credentials.BasicAuth != nil
}

// OwnHeaders returns an endpoint's headers, with credential.Hidden for those that its
// credentials fill in. The result must not be changed.
func OwnHeaders(e *surehook.Endpoint) map[string]string {
	c := e.Credentials
	if c == (surehook.Credentials{}) {
		return e.Headers
	}
	headers := map[string]string{}
	if c.OAuth2 != nil || SendsBasicAuth(e) {
		headers[authorization] = credential.Hidden
	}
	if s := c.SecondarySignature; s != nil {
		headers[s.Header] = credential.Hidden
		if s.TimestampHeader != "" {
			headers[s.TimestampHeader] = credential.Hidden
		}
	}
	maps.Copy(headers, e.Headers)
	return headers
}

// Forwarded returns the headers of an event that an endpoint gets, ordered by name. They never
// replace a header of the profile, the endpoint or its request transform. A built-in profile
// with a fixed wire format gets none.
func Forwarded(e *surehook.Endpoint, p *profiles.Profile, eventHeaders map[string]string, computed []egress.Field) []egress.Field {
	if len(eventHeaders) == 0 || p.SingleJSONPost {
		return nil
	}
	var taken []string
	for name := range OwnHeaders(e) {
		taken = append(taken, accept.FoldHeader(name))
	}
	for _, f := range computed {
		taken = append(taken, accept.FoldHeader(f.Name))
	}
	var fields []egress.Field
	for _, name := range slices.Sorted(maps.Keys(eventHeaders)) {
		if !slices.Contains(taken, accept.FoldHeader(name)) && !p.Reserves(name) {
			fields = append(fields, egress.Field{Name: name, Value: eventHeaders[name]})
		}
	}
	return fields
}
