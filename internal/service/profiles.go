package service

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/service/operation"
)

// Profiles implements the use cases of custom profiles.
type Profiles struct {
	s      *Service
	recent recentProfile
}

// ProfileInput is a custom profile to store.
type ProfileInput struct {
	Default *bool `json:"default,omitempty" doc:"Whether new endpoints that name no profile get this one. Unchanged if omitted. The server's --default-profile wins."`
	surehook.ProfileDefinition
}

// ProfileView is a custom profile.
type ProfileView struct {
	Name    string `json:"name" doc:"The profile's name."`
	Default bool   `json:"default" doc:"Whether new endpoints that name no profile get this one, unless the server has --default-profile."`
	surehook.ProfileDefinition
	Warnings  []string  `json:"warnings,omitempty" doc:"Reasons why the profile may not apply as expected."`
	CreatedAt Timestamp `json:"created_at" doc:"When the object was created."`
	UpdatedAt Timestamp `json:"updated_at" doc:"When the object was last changed."`
}

// ProfileList is the result of Profiles.List.
type ProfileList struct {
	Items []ProfileView `json:"items" doc:"All custom profiles, by name."`
}

// ByProfile names a custom profile.
type ByProfile struct {
	Name string `path:"name" doc:"The profile's name."`
}

// PutProfileRequest is the input of Profiles.Put.
type PutProfileRequest struct {
	ByProfile
	Body ProfileInput
}

// Put creates or replaces a custom profile.
func (p *Profiles) Put(ctx context.Context, c *Principal, in PutProfileRequest) (*ProfileView, error) {
	if err := p.s.begin(c, operation.PutProfile, &in); err != nil {
		return nil, err
	}
	defer p.recent.forget()
	stored, err := p.s.e.PutProfile(ctx, in.Name, in.Body.ProfileDefinition, in.Body.Default, c.Actor())
	if err != nil {
		return nil, err
	}
	return p.view(ctx, stored)
}

// Get returns a custom profile.
func (p *Profiles) Get(ctx context.Context, c *Principal, in ByProfile) (*ProfileView, error) {
	if err := p.s.begin(c, operation.GetProfile, &in); err != nil {
		return nil, err
	}
	stored, err := p.s.e.Profile(ctx, in.Name)
	if err != nil {
		return nil, err
	}
	return p.view(ctx, stored)
}

// List returns all custom profiles.
func (p *Profiles) List(ctx context.Context, c *Principal, in NoInput) (*ProfileList, error) {
	if err := p.s.begin(c, operation.ListProfiles, &in); err != nil {
		return nil, err
	}
	all, err := p.s.e.Profiles(ctx)
	if err != nil {
		return nil, err
	}
	list := &ProfileList{Items: []ProfileView{}}
	for _, stored := range all {
		v, err := p.view(ctx, stored)
		if err != nil {
			return nil, err
		}
		list.Items = append(list.Items, *v)
	}
	return list, nil
}

// Delete deletes a custom profile that no endpoint uses.
func (p *Profiles) Delete(ctx context.Context, c *Principal, in ByProfile) error {
	if err := p.s.begin(c, operation.DeleteProfile, &in); err != nil {
		return err
	}
	defer p.recent.forget()
	return p.s.e.DeleteProfile(ctx, in.Name, c.Actor())
}

// Default returns the profile of new endpoints that name none. It needs no permission,
// because the catalog and the portal explain that profile to everyone.
func (p *Profiles) Default(ctx context.Context) (profiles.Profile, error) {
	return p.s.parts.ResolveProfile(ctx, "")
}

func (p *Profiles) view(ctx context.Context, stored *surehook.CustomProfile) (*ProfileView, error) {
	v := &ProfileView{Name: stored.Name, Default: stored.Default, ProfileDefinition: stored.Definition,
		CreatedAt: Timestamp(stored.CreatedAt), UpdatedAt: Timestamp(stored.UpdatedAt)}
	if !stored.Default {
		return v, nil
	}
	actual, err := p.Default(ctx)
	if err != nil {
		return nil, err
	}
	if actual.Name != stored.Name {
		v.Warnings = []string{"new endpoints get the profile " + actual.Name + ", because the server's --default-profile wins"}
	}
	return v, nil
}

// permitChoice refuses a custom profile for a new endpoint, unless the caller is the platform.
// Naming the default is no choice.
func (p *Profiles) permitChoice(ctx context.Context, c *Principal, name string) error {
	if c.IsPlatform() || !profiles.IsCustom(name) {
		return nil
	}
	byDefault, err := p.Default(ctx)
	if err != nil || byDefault.Name == name {
		return err
	}
	return p.refuse(ctx, name)
}

// permitChange refuses a move to or from a custom profile, unless the caller is the platform.
func (p *Profiles) permitChange(ctx context.Context, c *Principal, ep *surehook.Endpoint, name *string) error {
	if c.IsPlatform() || name == nil || *name == ep.Profile {
		return nil
	}
	if profiles.IsCustom(ep.Profile) || profiles.IsCustom(*name) {
		return p.refuse(ctx, *name)
	}
	return nil
}

// refuse reports a profile that does not exist as a mistake, and any other as forbidden.
func (p *Profiles) refuse(ctx context.Context, name string) error {
	if _, err := p.s.parts.ResolveProfile(ctx, name); err != nil {
		return err
	}
	return surehook.Errorf(surehook.Forbidden, "profile: only a platform key can choose or leave a custom profile")
}
