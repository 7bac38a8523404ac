package display

import (
	"cmp"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/server/typepage"
	"github.com/surehook/surehook/internal/service/customprofiles"
)

// The methods in this file need the definition of a custom profile, which GetEndpoint
// returns and lists do not.

// ResolvedProfile returns the endpoint's profile.
func (e Endpoint) ResolvedProfile() *profiles.Profile {
	return new(profiles.New(e.Profile, e.ProfileDefinition))
}

// ProfileMissing reports that the endpoint's custom profile does not exist, which holds its deliveries.
func (e Endpoint) ProfileMissing() bool { return e.CustomProfile() && e.ProfileDefinition == nil }

// Sends reports whether the endpoint's due deliveries are sent. See Delivery for suspended.
func (e Endpoint) Sends(suspended bool) bool {
	return e.Delivery(suspended).Sends() && !e.ProfileMissing()
}

// RetriesGone reports that the endpoint's profile treats 410 as an ordinary failure.
func (e Endpoint) RetriesGone() bool { return e.ResolvedProfile().RetryGone }

// ExtraStatuses lists the statuses that count as success in addition to 2xx, the profile's included.
func (e Endpoint) ExtraStatuses() string {
	all := slices.Concat(e.SuccessStatuses, e.Sender(nil).ExtraStatuses())
	return JoinStatuses(slices.Compact(slices.Sorted(slices.Values(all))))
}

// Sender describes the endpoint's requests. Only an example request needs svc.
func (e Endpoint) Sender(examples *customprofiles.Service) typepage.Sender {
	return typepage.Sender{Examples: examples, Profile: *e.ResolvedProfile(), Envelope: surehook.Envelope(e.Envelope),
		Method: cmp.Or(e.HTTPMethod, e.Method), Transformed: e.Transform != ""}
}

// UsesSecret reports whether the endpoint's requests are signed with its secret, or carry it.
func (e Endpoint) UsesSecret() bool { return !e.Kind().Unsigned && e.Sender(nil).UsesSecret() }
