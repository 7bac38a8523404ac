package endpoint

import (
	"maps"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// checkCustomProfile rejects the settings that an endpoint's custom profile excludes.
func checkCustomProfile(ep *surehook.Endpoint) error {
	if !profiles.IsCustom(ep.Profile) {
		return nil
	}
	excluded := "cannot be combined with the custom profile " + ep.Profile + "; choose a built-in profile"
	switch {
	case ep.Signature != "v1":
		return surehook.Invalid("signature", excluded)
	case ep.Batch.Enabled():
		return surehook.Invalid("batch", excluded)
	case ep.Credentials.Destination != nil:
		return surehook.Invalid("destination", excluded)
	case ep.Envelope == surehook.EnvelopeSvixOperational:
		return surehook.Invalid("envelope", excluded)
	}
	p := profiles.Of(ep)
	for _, name := range slices.Sorted(maps.Keys(wire.OwnHeaders(ep))) {
		if p.Reserves(name) {
			return surehook.Invalid(settingOfHeader(ep, name), "cannot set "+name+", which is a header of the profile "+ep.Profile)
		}
	}
	return nil
}

// settingOfHeader returns the path of the setting that gives an endpoint one of wire.OwnHeaders.
func settingOfHeader(ep *surehook.Endpoint, name string) string {
	if _, ok := ep.Headers[name]; ok {
		return "headers." + name
	}
	switch c := ep.Credentials; {
	case name == "Authorization" && c.OAuth2 != nil:
		return "oauth2"
	case name == "Authorization" && c.BasicAuth != nil:
		return "basic_auth"
	}
	return "secondary_signature"
}
