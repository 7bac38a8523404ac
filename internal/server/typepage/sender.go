package typepage

import (
	"cmp"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/service/customprofiles"
)

// Sender describes the deliveries that a page explains.
type Sender struct {
	Examples  *customprofiles.Service // builds the example request
	Profile   profiles.Profile
	Addresses []netip.Prefix // where requests come from; may be empty

	// These are set to describe one endpoint, instead of new endpoints.
	Envelope    surehook.Envelope
	Method      string
	Transformed bool // a transform builds the body
}

// endpoint returns a platform endpoint, which gets every header of the profile.
func (s Sender) endpoint() *surehook.Endpoint {
	return &surehook.Endpoint{Profile: s.Profile.Name, ProfileDefinition: s.Profile.Definition, Envelope: s.Envelope, Method: cmp.Or(s.Method, http.MethodPost)}
}

// ExampleRequest returns the first attempt to deliver an event, and the fake secret that signed it.
func (s Sender) ExampleRequest(eventType string, data []byte) (*surehook.SentRequest, string, error) {
	return s.Examples.ExampleRequest(s.endpoint(), eventType, data)
}

func (s Sender) layout() []wire.Header { return wire.NewBuilder(s.endpoint(), &s.Profile, "").Layout() }

// UsesSecret reports whether requests are signed with the endpoint's secret, or carry it.
func (s Sender) UsesSecret() bool {
	return slices.ContainsFunc(s.layout(), func(h wire.Header) bool { return h.Uses(profiles.Signature, profiles.Secret) })
}

// Header is a request header that a profile sends.
type Header struct {
	Name        string
	Description string // Markdown
	Optional    bool
	Varies      bool // its value depends on the event's type or data, or on the secret
}

// Headers lists the profile's headers.
func (s Sender) Headers() []Header {
	var headers []Header
	for _, h := range s.layout() {
		headers = append(headers, Header{Name: h.Name, Description: s.describe(h), Optional: h.Optional(),
			Varies: h.Uses(profiles.Type, profiles.Signature, profiles.Secret)})
	}
	return headers
}

// describe explains a header's value.
func (s Sender) describe(h wire.Header) string {
	switch {
	case s.Profile.Definition == nil && h.Signature != nil:
		return wire.Meaning(profiles.Signature)
	case s.Profile.Definition == nil && h.Uses(profiles.Tenant):
		return "The account that the event belongs to, if the endpoint serves several accounts."
	case len(h.Value) == 1 && h.Value[0].Placeholder != "":
		return wire.Meaning(h.Value[0].Placeholder)
	}
	return strings.TrimSpace("The value is " + literal(source(h.Value)) + ". " + legend(h.Value))
}
