package engine

import (
	"cmp"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/profile"
)

// DefaultProfile returns the profile of new endpoints that name none; see Options.DefaultProfile.
func (e *Engine) DefaultProfile() string { return cmp.Or(e.opt.DefaultProfile, profile.Standard.Name) }

// profileOf returns the profile of a new endpoint. A destination is no receiver of
// webhooks, so it does not take a default that would refuse it.
func (e *Engine) profileOf(w Webhook) string {
	if w.Profile != "" {
		return w.Profile
	}
	p, _ := profile.ByName(e.DefaultProfile())
	if d := w.Credentials.Destination; p.SingleJSONPost && d != nil && *d != (surehook.Destination{}) {
		return profile.Standard.Name
	}
	return p.Name
}
