package customprofiles

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
)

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
	Warnings  []string           `json:"warnings,omitempty" doc:"Reasons why the profile may not apply as expected."`
	CreatedAt apitypes.Timestamp `json:"created_at" doc:"When the object was created."`
	UpdatedAt apitypes.Timestamp `json:"updated_at" doc:"When the object was last changed."`
}

// ProfileList is the result of ListProfiles.
type ProfileList struct {
	Items []ProfileView `json:"items" doc:"All custom profiles, by name."`
}

// ByProfile names a custom profile.
type ByProfile struct {
	Name string `path:"name" doc:"The profile's name."`
}

// PutProfileRequest is the input of PutProfile.
type PutProfileRequest struct {
	ByProfile
	Body ProfileUpdate
}

// PutProfile creates or updates a custom profile.
func (s *Service) PutProfile(ctx context.Context, c *access.Principal, in PutProfileRequest) (*ProfileView, error) {
	if err := s.gate.Begin(c, operation.PutProfile, &in); err != nil {
		return nil, err
	}
	d := in.Body.ProfileDefinition
	old, err := s.e.Profile(ctx, in.Name)
	if err == nil {
		d, err = in.Body.over(old.Definition)
	}
	if err != nil && surehook.CodeOf(err) != surehook.NotFound {
		return nil, err
	}
	before, beforeErr := s.DefaultProfile(ctx) // this call may store a default that is missing
	defer s.ForgetDefault()
	stored, err := s.e.PutProfile(ctx, in.Name, d, in.Body.Default, c.Actor())
	if err != nil {
		return nil, err
	}
	view, err := s.viewProfile(ctx, stored)
	if err != nil {
		return nil, err
	}
	if beforeErr == nil {
		view.Warnings = append(view.Warnings, DefaultChangeWarnings(ctx, s.parts.Profiles, s.types, &before)...)
	}
	return view, nil
}

// GetProfile returns a custom profile.
func (s *Service) GetProfile(ctx context.Context, c *access.Principal, in ByProfile) (*ProfileView, error) {
	if err := s.gate.Begin(c, operation.GetProfile, &in); err != nil {
		return nil, err
	}
	stored, err := s.e.Profile(ctx, in.Name)
	if err != nil {
		return nil, err
	}
	return s.viewProfile(ctx, stored)
}

// ListProfiles returns all custom profiles.
func (s *Service) ListProfiles(ctx context.Context, c *access.Principal, in apitypes.NoInput) (*ProfileList, error) {
	if err := s.gate.Begin(c, operation.ListProfiles, &in); err != nil {
		return nil, err
	}
	all, err := s.e.Profiles(ctx)
	if err != nil {
		return nil, err
	}
	list := &ProfileList{Items: []ProfileView{}}
	for _, stored := range all {
		v, err := s.viewProfile(ctx, stored)
		if err != nil {
			return nil, err
		}
		list.Items = append(list.Items, *v)
	}
	return list, nil
}

// DeleteProfile deletes a custom profile that no endpoint uses.
func (s *Service) DeleteProfile(ctx context.Context, c *access.Principal, in ByProfile) error {
	if err := s.gate.Begin(c, operation.DeleteProfile, &in); err != nil {
		return err
	}
	defer s.ForgetDefault()
	return s.e.DeleteProfile(ctx, in.Name, c.Actor())
}

// DefaultProfile returns the profile of new endpoints that name none. It needs no permission,
// because the catalog and the portal explain that profile to everyone.
func (s *Service) DefaultProfile(ctx context.Context) (profiles.Profile, error) {
	return s.parts.Profiles.Resolve(ctx, "")
}

func (s *Service) viewProfile(ctx context.Context, stored *surehook.CustomProfile) (*ProfileView, error) {
	v := &ProfileView{Name: stored.Name, Default: stored.Default, ProfileDefinition: stored.Definition,
		CreatedAt: apitypes.Timestamp(stored.CreatedAt), UpdatedAt: apitypes.Timestamp(stored.UpdatedAt)}
	if !stored.Default {
		return v, nil
	}
	actual, err := s.DefaultProfile(ctx)
	if err != nil {
		return nil, err
	}
	if actual.Name != stored.Name {
		v.Warnings = []string{"new endpoints get the profile " + actual.Name + ", because the server's --default-profile wins"}
	}
	return v, nil
}
