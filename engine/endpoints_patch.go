package engine

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/endpoint"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// apply changes the settings that simply replace the stored value. The URL, the state and
// the credentials have their own rules.
func (p *Patch) apply(ep *surehook.Endpoint) {
	endpointsettings.Copy(ep, p, "url", "enabled")
	ep.Method = endpoint.StoredMethod(ep.Method)
	ep.Limits = p.limits(ep.Limits)
	set(&ep.Limits.Rate, p.Rate)
}

func set[T any](to *T, from *T) {
	if from != nil {
		*to = *from
	}
}

// limits returns the stored limits with the patch applied.
func (p *Patch) limits(stored surehook.Limits) surehook.Limits {
	l, next := stored, p.Limits
	if p.MergeLimits != nil {
		next = new(p.MergeLimits(stored))
	}
	if next != nil {
		l = *next
		l.Paused = stored.Paused
	}
	set(&l.Paused, p.Paused)
	if p.Concurrency != nil {
		l.Concurrency = *p.Concurrency
	}
	if next == nil && l.Concurrency > 0 { // an earlier choice must not prevent a lower cap
		l.InitialConcurrency = min(l.InitialConcurrency, l.Concurrency)
	}
	return l
}

func (p *Patch) mergeHeaders(ep *surehook.Endpoint) error {
	if p.MergeHeaders == nil {
		return nil
	}
	merged, replaced := map[string]string{}, map[string]bool{}
	for name, value := range *p.MergeHeaders {
		if replaced[strings.ToLower(name)] = true; value != nil {
			merged[name] = *value
		}
	}
	for name, value := range ep.Headers {
		if !replaced[strings.ToLower(name)] {
			merged[name] = value
		}
	}
	ep.Headers = merged
	return endpoint.CheckHeaders(merged)
}

// credentials returns the stored credentials with the patch's replacements.
func (p *Patch) credentials(stored surehook.Credentials) surehook.Credentials {
	return surehook.Credentials{OAuth2: cmp.Or(p.OAuth2, stored.OAuth2), BasicAuth: cmp.Or(p.BasicAuth, stored.BasicAuth),
		TLS: cmp.Or(p.TLS, stored.TLS), SecondarySignature: cmp.Or(p.SecondarySignature, stored.SecondarySignature),
		Destination: cmp.Or(p.Destination, stored.Destination)}
}

// receiver returns an endpoint with only the URL and the destination that the patch gives ep.
func (p *Patch) receiver(ep *surehook.Endpoint) *surehook.Endpoint {
	next := &surehook.Endpoint{URL: ep.URL}
	set(&next.URL, p.URL)
	if d := cmp.Or(p.Destination, ep.Credentials.Destination); d != nil && *d != (surehook.Destination{}) {
		next.Credentials.Destination = d
	}
	return next
}

func (p *Patch) enable(was, ep *surehook.Endpoint) error {
	switch {
	case p.Enabled == nil:
	case !*p.Enabled:
		echoesHold := p.KeepHold && p.URL != nil && !was.Enabled
		if ep.Enabled || endpointstate.Of(ep).Queues && !echoesHold { // also ends the hold of a URL change
			ep.Enabled, ep.DisabledReason = false, surehook.ReasonManual
		}
	case endpointstate.Of(ep).Ended: // a patch never reaches a sentinel's endpoint
		return surehook.Invalid("enabled", "the endpoint's session has ended; create a new endpoint")
	case endpointstate.Of(ep).NeedsTest:
		return surehook.Invalid("enabled", "the URL has changed; a successful test (POST …/test) enables the endpoint")
	case p.KeepHold && endpointstate.Of(ep).Has(endpointstate.Untested) && endpoint.StaysHeld(was, ep):
	case p.KeepHold && !was.Enabled && sendsToBus(ep): // disabling has erased whether the bus was tested
		ep.Enabled = false
		ep.DisabledReason = surehook.ReasonURLChanged
	default:
		ep.Enabled, ep.DisabledReason, ep.Health.ConsecutiveFailures, ep.Health.FirstFailureAt = true, "", 0, time.Time{}
	}
	return nil
}

// keepsDisabled reports whether a disabled endpoint keeps its reason although its receiver moves.
// Otherwise a passing test enables it, which must not undo a person's decision.
func (p *Patch) keepsDisabled(ep *surehook.Endpoint) bool {
	if p.Enabled != nil && *p.Enabled {
		return false
	}
	if ep.DisabledReason != surehook.ReasonManual && (p.Enabled == nil || !p.KeepHold) {
		return false
	}
	moved := endpointstate.Decide(endpointstate.Facts{DisabledReason: surehook.ReasonURLChanged, Profile: ep.Profile})
	return endpointstate.Of(ep).Has(endpointstate.Disabled) && !moved.NeedsTest
}

// sendsToBus reports whether an endpoint's destination can discard events without an error.
func sendsToBus(ep *surehook.Endpoint) bool {
	d := ep.Credentials.Destination
	return d != nil && d.Type == surehook.DestinationEventBridge
}

// guardCredentials keeps an update from using stored secrets for another server. It runs
// before the patch is applied.
func (p *Patch) guardCredentials(ep *surehook.Endpoint) error {
	if p.URL != nil && !credential.SameOrigin(ep.URL, *p.URL) {
		if err := p.guardMove(ep); err != nil {
			return err
		}
	}
	stored := ep.Credentials
	switch {
	case !p.RequireSecrets:
	case !endpoint.SameReceiver(ep, p.receiver(ep)) && p.keepsAccessKey(stored.Destination):
		return surehook.Invalid(credential.SecretAccessKey, "must be given again when the URL or the event bus changes")
	case p.OAuth2 != nil && keepsClientSecret(stored.OAuth2, p.OAuth2) && !sameGrant(stored.OAuth2, p.OAuth2):
		return surehook.Invalid(credential.ClientSecret, "must be given again when the scopes, audience or resource change")
	}
	return nil
}

// guardMove applies to a new origin. In the Svix API a password is part of the URL,
// and changing the profile first does not unbind it.
func (p *Patch) guardMove(ep *surehook.Endpoint) error {
	passwordInURL := endpoint.IsSvix(ep) || svixid.Valid(svixid.Endpoint, ep.ID)
	if passwordInURL && p.BasicAuth == nil {
		ep.Credentials.BasicAuth = nil
	}
	var errs accept.FieldErrors
	for _, c := range p.keptCredentials(ep) {
		switch {
		case slices.Contains(p.MayFollow, c.setting) && (c.setting != "basic_auth" || !passwordInURL):
		case c.setting == "secret":
			errs.Refuse("url", "must keep its scheme, host and port, because requests carry the endpoint's secret; create a new endpoint instead")
		default:
			errs.Refuse(c.path, "must be given again when the URL's scheme, host or port changes; if the new server needs none, clear "+c.setting)
		}
	}
	return errs.Err()
}

// keptCredential is a stored secret that requests present to the receiver.
type keptCredential struct{ setting, path string }

// keptCredentials returns the secrets of ep that a patch neither gives again nor removes.
// Headers count, because they often hold a token.
func (p *Patch) keptCredentials(ep *surehook.Endpoint) (kept []keptCredential) {
	stored := ep.Credentials
	for _, c := range []struct {
		keptCredential
		kept bool
	}{
		{keptCredential{"headers", "headers"}, p.keepsHeaders(ep.Headers)},
		{keptCredential{"secret", "secret"}, new(profiles.Of(ep)).SendsSecret()},
		{keptCredential{"oauth2", credential.ClientSecret}, keepsClientSecret(stored.OAuth2, p.OAuth2)},
		{keptCredential{"basic_auth", credential.Password}, keepsPassword(stored.BasicAuth, p.BasicAuth)},
		{keptCredential{"tls", credential.PrivateKey}, keepsPrivateKey(stored.TLS, p.TLS)},
		{keptCredential{"destination", credential.SecretAccessKey}, p.keepsAccessKey(stored.Destination)},
	} {
		if c.kept {
			kept = append(kept, c.keptCredential)
		}
	}
	return kept
}

func (p *Patch) keepsHeaders(stored map[string]string) bool {
	if p.Headers != nil {
		return false
	}
	kept := maps.Clone(stored)
	if p.MergeHeaders != nil {
		for given := range *p.MergeHeaders {
			maps.DeleteFunc(kept, func(name, _ string) bool { return strings.EqualFold(name, given) })
		}
	}
	return len(kept) > 0
}

// reuses reports whether a secret in a patch stands for the stored one.
func reuses(stored, given string) bool { return given == "" || given == stored }

func keepsPassword(stored, given *surehook.BasicAuth) bool {
	if stored == nil {
		return false
	}
	if given == nil {
		return true
	}
	return given.Username == stored.Username && reuses(stored.Password, given.Password)
}

func keepsPrivateKey(stored, given *surehook.ClientTLS) bool {
	if stored == nil || stored.PrivateKey == "" {
		return false
	}
	if given == nil {
		return true
	}
	return given.Certificate != "" && reuses(stored.PrivateKey, given.PrivateKey)
}

func (p *Patch) keepsAccessKey(stored *surehook.Destination) bool {
	next := cmp.Or(p.Destination, stored)
	if stored == nil || next.Auth != surehook.AuthKeys {
		return false
	}
	return stored.SecretAccessKey != "" && reuses(stored.SecretAccessKey, next.SecretAccessKey)
}

func keepsClientSecret(stored, given *surehook.OAuth2) bool {
	if stored == nil {
		return false
	}
	if given == nil {
		return true
	}
	return given.TokenURL != "" && reuses(stored.ClientSecret, given.ClientSecret)
}

// sameGrant reports whether two clients ask for tokens with the same rights.
func sameGrant(a, b *surehook.OAuth2) bool {
	return a.Audience == b.Audience && a.Resource == b.Resource &&
		slices.Equal(slices.Sorted(slices.Values(a.Scopes)), slices.Sorted(slices.Values(b.Scopes)))
}
