package customprofiles

import (
	"bytes"
	"encoding/json"
	"html/template"

	"github.com/surehook/surehook/internal/core/endpoint/retry"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/typepage"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/customprofiles"
)

// customProfile is a stored profile beside the server's default.
type customProfile struct {
	customprofiles.ProfileView
	InEffect string // the profile that new endpoints get
}

func (p customProfile) resolved() profiles.Profile { return profiles.New(p.Name, &p.ProfileDefinition) }

// Attempts returns the maximum number of attempts per delivery.
func (p customProfile) Attempts() int { return retry.Attempts(p.resolved().Retry) }

type listPage struct {
	Items    []customProfile
	InEffect string
}

func list(v *session.Visit) error {
	stored, err := session.Call(v, v.Service.Profiles.ListProfiles, apitypes.NoInput{})
	if err != nil {
		return err
	}
	byDefault, err := v.Service.Profiles.DefaultProfile(v.R.Context())
	if err != nil {
		return err
	}
	p := listPage{InEffect: byDefault.Name}
	for _, view := range stored.Items {
		p.Items = append(p.Items, customProfile{ProfileView: view, InEffect: byDefault.Name})
	}
	return v.Show("profiles.html", p)
}

type profilePage struct {
	Profile    customProfile
	Guide      template.HTML
	Sample     *typepage.Sample
	Definition string
}

func show(v *session.Visit) error {
	view, err := session.Call(v, v.Service.Profiles.GetProfile, customprofiles.ByProfile{Name: v.R.PathValue("name")})
	if err != nil {
		return err
	}
	byDefault, err := v.Service.Profiles.DefaultProfile(v.R.Context())
	if err != nil {
		return err
	}
	p := profilePage{Profile: customProfile{ProfileView: view, InEffect: byDefault.Name}}
	sender := typepage.Sender{Examples: v.Service.Profiles, Profile: p.Profile.resolved(), Envelope: view.Envelope}
	if p.Guide, err = sender.Guide(); err != nil {
		return err
	}
	if p.Sample, err = sender.Sample(); err != nil {
		return err
	}
	var definition bytes.Buffer
	encoder := json.NewEncoder(&definition)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(view.ProfileDefinition); err != nil {
		return err
	}
	p.Definition = definition.String()
	return v.Show("profile.html", p)
}
