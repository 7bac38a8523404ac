// Package profiles finds an endpoint's profile, built-in or custom, and validates the
// definitions of custom ones. Package wire builds the requests that a profile describes.
package profiles

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
	"github.com/surehook/surehook/profile"
)

// SchemeCustom is the scheme of every custom profile.
const SchemeCustom profile.Scheme = "custom"

var builtInNames = profile.Names()

// Profile is a built-in or a custom profile.
type Profile struct {
	profile.Profile
	// Definition is nil for a built-in profile. It is normalized, and must not be changed.
	Definition *surehook.ProfileDefinition
}

// IsCustom reports whether a name is not that of a built-in profile. The empty name means standard.
func IsCustom(name string) bool {
	return name != "" && !slices.Contains(builtInNames, name) && !mcpevents.IsProfile(name)
}

// Revealable reports whether the operator can allow reading a profile's secrets back. The other
// built-in profiles follow their own systems' rules: svix allows it anyway, and the rest never do.
func Revealable(name string) bool {
	return cmp.Or(name, profile.Standard.Name) == profile.Standard.Name || IsCustom(name)
}

// Missing reports whether an endpoint names a custom profile that its store does not have.
// Nothing may be sent to such an endpoint.
func Missing(e *surehook.Endpoint) bool { return e.ProfileDefinition == nil && IsCustom(e.Profile) }

// Of returns an endpoint's profile.
func Of(e *surehook.Endpoint) Profile { return New(e.Profile, e.ProfileDefinition) }

// New returns a built-in profile, or else the custom one with a normalized definition. If that
// is nil, the profile has no headers and no signatures.
func New(name string, d *surehook.ProfileDefinition) Profile {
	if builtIn, ok := profile.ByName(name); ok {
		return Profile{Profile: builtIn}
	}
	if mcpevents.IsProfile(name) {
		return Profile{Profile: subscription(name)}
	}
	d = cmp.Or(d, &surehook.ProfileDefinition{})
	standard, _ := profile.ByName("")
	limits := Limits(d)
	p := profile.Profile{
		Name:              name,
		Scheme:            SchemeCustom,
		UserAgent:         standard.UserAgent,
		Envelope:          d.Envelope,
		Retry:             standard.Retry.With(limits),
		Gone:              standard.Gone,
		Throttle:          standard.Throttle,
		Disable:           standard.Disable,
		Timeout:           cmp.Or(limits.Timeout, standard.Timeout),
		ConnectTimeout:    standard.ConnectTimeout,
		ResendOnIdleClose: standard.ResendOnIdleClose,
		OverloadRetries:   len(limits.Waits) == 0 && limits.Attempts == 0, // as with an endpoint's own schedule
	}
	if rule := d.Disable; rule != nil {
		p.Disable = profile.DisableRule{After: rule.Failures, Over: time.Duration(rule.Hours * float64(time.Hour))}
		p.Gone = rule.Gone
		p.RetryGone = !rule.Gone
	}
	if allowsOverlap(d) {
		p.OverlapDefault = standard.OverlapDefault
		p.OverlapMax = standard.OverlapMax
	}
	return Profile{Profile: p, Definition: d}
}

// allowsOverlap reports whether every header that a receiver might check has room for two secrets.
func allowsOverlap(d *surehook.ProfileDefinition) bool {
	if len(d.Signatures) == 0 || headersUse(d, Secret) {
		return false
	}
	return !slices.ContainsFunc(d.Signatures, func(s surehook.ProfileSignature) bool { return s.Separator == "" })
}

// Limits returns a definition's limits in the form that endpoints have.
func Limits(d *surehook.ProfileDefinition) surehook.Limits {
	if d.Limits == nil {
		return surehook.Limits{}
	}
	limits := surehook.Limits{Attempts: d.Limits.Attempts, Timeout: milliseconds(d.Limits.TimeoutMS)}
	for _, ms := range d.Limits.WaitsMS {
		limits.Waits = append(limits.Waits, milliseconds(ms))
	}
	return limits
}

// milliseconds keeps an invalid number invalid, instead of letting it overflow.
func milliseconds(ms int64) time.Duration {
	const bound = 1 << 40
	return time.Duration(min(max(ms, -bound), bound)) * time.Millisecond
}

// EnvelopeOf returns the envelope of an endpoint's bodies: its own, or the one that the
// profile sends in place of the standard one.
func (p *Profile) EnvelopeOf(e *surehook.Endpoint) surehook.Envelope {
	if p.Envelope != "" && (e.Envelope == "" || e.Envelope == surehook.EnvelopeStandard) {
		return p.Envelope
	}
	return e.Envelope
}

// TextSecret reports whether a secret is stored as its text, instead of the bytes that a whsec_
// secret encodes. A custom signature may still decode that text.
func (p *Profile) TextSecret() bool { return p.Scheme != profile.StandardWebhooks }

// AllowsBatchesAndDestinations reports whether a request may be anything but one event for a webhook receiver.
func (p *Profile) AllowsBatchesAndDestinations() bool {
	return !p.SingleJSONPost && p.Definition == nil
}

// SendsSecret reports whether requests carry the secret itself, like a password.
func (p *Profile) SendsSecret() bool { return p.Definition != nil && headersUse(p.Definition, Secret) }

// Uses reports whether a custom profile has a placeholder in a header or a signature.
func (p *Profile) Uses(placeholder Placeholder) bool {
	if p.Definition == nil {
		return false
	}
	inSignature := func(s surehook.ProfileSignature) bool {
		return strings.Contains(s.Content+s.Value, string(placeholder))
	}
	return headersUse(p.Definition, placeholder) || slices.ContainsFunc(p.Definition.Signatures, inSignature)
}

// DecodesKey reports whether a normalized definition has a signature whose key is not the secret's text. d may be nil.
func DecodesKey(d *surehook.ProfileDefinition) bool {
	return d != nil && slices.ContainsFunc(d.Signatures, func(s surehook.ProfileSignature) bool { return s.Key != "" })
}

func headersUse(d *surehook.ProfileDefinition, placeholder Placeholder) bool {
	for _, value := range d.Headers {
		if strings.Contains(value, string(placeholder)) {
			return true
		}
	}
	return false
}

// Reserves reports whether a header belongs to a custom profile, so that no endpoint or event
// may set it. The headers that an endpoint may always replace are not reserved.
func (p *Profile) Reserves(header string) bool {
	header = accept.FoldHeader(header)
	if p.Definition == nil || IsDefaultHeader(header) {
		return false
	}
	for name := range p.Definition.Headers {
		if accept.FoldHeader(name) == header {
			return true
		}
	}
	return slices.ContainsFunc(p.Definition.Signatures, func(s surehook.ProfileSignature) bool { return accept.FoldHeader(s.Header) == header })
}

// IsDefaultHeader reports whether every request has a header, unless it is replaced or removed.
func IsDefaultHeader(name string) bool {
	return strings.EqualFold(name, "Content-Type") || strings.EqualFold(name, "User-Agent") || strings.EqualFold(name, "Accept")
}
