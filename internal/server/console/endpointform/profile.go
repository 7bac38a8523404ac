package endpointform

import (
	"cmp"

	"github.com/surehook/surehook/internal/core/endpoint/retry"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/profile"
)

// profilePart is what the endpoint form shows of profiles.
type profilePart struct {
	Profile  *profiles.Profile   // the endpoint's, the chosen one or the default
	Default  *profiles.Profile   // of a new endpoint
	Profiles []*profiles.Profile // the choices; empty if the form has no field for the profile
	Defaults display.Limits      // shown as placeholders
}

// addProfile fills in the form's profile part.
func addProfile(v *session.Visit, p *formPage) (err error) {
	if p.ID == "" {
		p.profilePart, err = loadProfiles(v, &p.Form)
		return err
	}
	e, err := display.GetEndpoint(v, p.ID)
	p.profilePart = savedProfile(e)
	return err
}

// loadProfiles reads the profiles that the form of a new endpoint offers, and finds the chosen
// one. It forgets a profile that the portal's form, which has no such field, was sent with.
func loadProfiles(v *session.Visit, f *endpointForm) (profilePart, error) {
	byDefault, err := v.Service.Profiles.DefaultProfile(v.R.Context())
	if err != nil {
		return profilePart{}, err
	}
	if name := applicationProfile(v, *f); name != "" {
		byDefault = profiles.New(name, nil)
	}
	part := profilePart{Profile: &byDefault, Default: &byDefault}
	if v.Portal() {
		f.Profile = ""
	} else if part.Profiles, err = offeredProfiles(v); err != nil {
		return part, err
	}
	for _, offered := range part.Profiles {
		if offered.Name == f.Profile {
			part.Profile = offered
		}
	}
	part.Defaults = defaultLimits(part.Profile)
	return part, nil
}

func offeredProfiles(v *session.Visit) (offered []*profiles.Profile, err error) {
	for _, builtIn := range []profile.Profile{profile.Standard, profile.Pylota, profile.PurpleWolf, profile.Svix} {
		offered = append(offered, &profiles.Profile{Profile: builtIn})
	}
	if !v.Platform() {
		return offered, nil
	}
	custom, err := session.Call(v, v.Service.Profiles.ListProfiles, apitypes.NoInput{})
	for _, stored := range custom.Items {
		offered = append(offered, new(profiles.New(stored.Name, &stored.ProfileDefinition)))
	}
	return offered, err
}

// savedProfile is the part of an existing endpoint, whose profile the form cannot change.
func savedProfile(e display.Endpoint) profilePart {
	part := profilePart{Profile: e.ResolvedProfile()}
	if e.ProfileMissing() {
		return part
	}
	part.Defaults = defaultLimits(part.Profile)
	if n := len(e.Limits.WaitsMS); n > 0 {
		part.Defaults.Attempts = n + 1
	}
	return part
}

func defaultLimits(p *profiles.Profile) display.Limits {
	return display.Limits{TimeoutMS: p.Timeout.Milliseconds(), Attempts: retry.Attempts(p.Retry)}
}

// applicationProfile gives the receivers of a Svix application the format that they expect.
// For other tenants it returns "", which leaves the choice to the engine.
func applicationProfile(v *session.Visit, f endpointForm) string {
	if !f.Pull && svixid.Valid(svixid.App, cmp.Or(v.Key.Tenant, f.Tenant)) {
		return profile.Svix.Name
	}
	return ""
}

// dropHidden forgets the settings that the form hides under a custom profile.
func (f *endpointForm) dropHidden(p *profiles.Profile) {
	if p.Definition == nil {
		return
	}
	f.Signature = ""
	f.Envelope = ""
	f.Batch = batchFields{}
}

// OffersBuiltInSettings is false if the endpoint has a custom profile, and the form cannot choose another.
func (p profilePart) OffersBuiltInSettings() bool {
	return len(p.Profiles) > 0 || p.Profile.Definition == nil
}

// OffersDeliveryOptions is false when the endpoint's profile allows neither batches nor
// other methods, and the form cannot choose another.
func (p profilePart) OffersDeliveryOptions() bool {
	return len(p.Profiles) > 0 || !p.Profile.SingleJSONPost
}

// ProfileStatuses lists the statuses that the profile counts as success in addition to 2xx.
func (p profilePart) ProfileStatuses() string {
	if p.Profile.Definition == nil {
		return ""
	}
	return display.JoinStatuses(p.Profile.Definition.SuccessStatuses)
}
