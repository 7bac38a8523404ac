package migration

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/customprofiles"
	"github.com/surehook/surehook/profile"
)

// NamedProfile is a custom profile in the form that ApplyWebhooks takes.
type NamedProfile struct {
	Name string `json:"name" doc:"The profile's name."`
	customprofiles.ProfileInput
}

// PlannedProfile describes what ApplyWebhooks does to one profile.
type PlannedProfile struct {
	Name    string   `json:"name" doc:"The profile's name."`
	Action  string   `json:"action" enum:"create,update,none" doc:"What happens to the profile."`
	Changed []string `json:"changed,omitempty" doc:"The fields that an update changes."`

	Warnings []string `json:"warnings,omitempty" doc:"Probable mistakes, such as a default profile that changes the bodies in the catalog."`
}

// profilePlan is the part of ApplyWebhooks that precedes the endpoints.
type profilePlan struct {
	items  []PlannedProfile
	drafts profiles.Drafts
	stored map[string]*surehook.CustomProfile
}

// planProfiles validates a list of profiles, and compares it with the stored ones.
func (s *Service) planProfiles(ctx context.Context, list []NamedProfile) (*profilePlan, error) {
	plan := &profilePlan{drafts: profiles.Drafts{Definitions: map[string]*surehook.ProfileDefinition{}}, stored: map[string]*surehook.CustomProfile{}}
	all, err := s.e.Profiles(ctx)
	if err != nil {
		return nil, err
	}
	for _, stored := range all {
		plan.stored[stored.Name] = stored
	}
	var invalid accept.FieldErrors
	for i := range list {
		if err := invalid.Collect(fmt.Sprintf("profiles[%d]", i), s.planProfile(ctx, plan, &list[i])); err != nil {
			return nil, err
		}
	}
	if len(plan.stored) > profiles.MaxProfiles {
		invalid.Refuse("profiles", fmt.Sprintf("would exceed the limit of %d custom profiles", profiles.MaxProfiles))
	}
	s.warnOfDefault(ctx, plan)
	return plan, invalid.Err()
}

// warnOfDefault adds DefaultChangeWarnings to the new default profile, or else to the old one.
func (s *Service) warnOfDefault(ctx context.Context, plan *profilePlan) {
	before, err := s.profiles.DefaultProfile(ctx)
	if err != nil {
		return
	}
	name := before.Name
	if chosen := plan.drafts.Default; chosen != nil && profiles.IsCustom(*chosen) {
		name = *chosen
	}
	if i := slices.IndexFunc(plan.items, func(item PlannedProfile) bool { return item.Name == name }); i >= 0 {
		plan.items[i].Warnings = customprofiles.DefaultChangeWarnings(ctx, s.parts.Profiles.WithDrafts(plan.drafts), s.types, &before)
	}
}

// unlisted returns the names of the stored profiles that the list lacks.
func (plan *profilePlan) unlisted() []string {
	listed := func(name string) bool { return plan.drafts.Definitions[name] != nil }
	return slices.DeleteFunc(slices.Sorted(maps.Keys(plan.stored)), listed)
}

func (s *Service) planProfile(ctx context.Context, plan *profilePlan, in *NamedProfile) error {
	if err := profiles.CheckName(in.Name); err != nil {
		return err
	}
	if plan.drafts.Definitions[in.Name] != nil {
		return surehook.Invalid("name", "is listed twice")
	}
	d, err := profiles.Normalize(&in.ProfileDefinition)
	if err != nil {
		return err
	}
	if err := s.store.CheckProfile(ctx, in.Name, d); err != nil {
		return err
	}
	plan.drafts.Definitions[in.Name] = d
	old := plan.stored[in.Name]
	item := PlannedProfile{Name: in.Name, Action: actionCreate}
	if old == nil {
		old = &surehook.CustomProfile{Name: in.Name}
		plan.stored[in.Name] = old
	} else {
		item = planUpdate(old, d, in.Default)
	}
	plan.items = append(plan.items, item)
	return plan.chooseDefault(old, in.Default)
}

func planUpdate(old *surehook.CustomProfile, d *surehook.ProfileDefinition, makeDefault *bool) PlannedProfile {
	item := PlannedProfile{Name: old.Name, Action: actionNone}
	if makeDefault != nil && *makeDefault != old.Default {
		item.Changed = []string{"default"}
	}
	before := definitionFields(&old.Definition)
	after := definitionFields(d)
	both := maps.Clone(before)
	maps.Copy(both, after)
	for _, name := range slices.Sorted(maps.Keys(both)) {
		if !slices.Equal(before[name], after[name]) {
			item.Changed = append(item.Changed, name)
		}
	}
	if len(item.Changed) > 0 {
		item.Action = actionUpdate
	}
	return item
}

func definitionFields(d *surehook.ProfileDefinition) (fields map[string]json.RawMessage) {
	_ = json.Unmarshal([]byte(profiles.Encode(d)), &fields) // Encode returns an object
	return fields
}

// chooseDefault notes which profile new endpoints get after the plan.
func (plan *profilePlan) chooseDefault(old *surehook.CustomProfile, makeDefault *bool) error {
	chosen := plan.drafts.Default != nil && profiles.IsCustom(*plan.drafts.Default)
	switch {
	case makeDefault == nil:
	case *makeDefault && chosen:
		return surehook.Invalid("default", "is also set for "+*plan.drafts.Default+"; only one profile can be the default")
	case *makeDefault:
		plan.drafts.Default = &old.Name
	case old.Default && !chosen:
		plan.drafts.Default = new(profile.Standard.Name)
	}
	return nil
}

// applyProfiles stores a planned list. Storing an unchanged profile changes nothing.
func (s *Service) applyProfiles(ctx context.Context, c *access.Principal, list []NamedProfile) error {
	defer s.profiles.ForgetDefault()
	for _, in := range list {
		if _, err := s.e.PutProfile(ctx, in.Name, in.ProfileDefinition, in.Default, c.Actor()); err != nil {
			return err
		}
	}
	return nil
}

// exportProfiles returns all profiles in the form that planProfiles takes.
func (s *Service) exportProfiles(ctx context.Context) (list []NamedProfile, err error) {
	all, err := s.e.Profiles(ctx)
	for _, stored := range all {
		named := NamedProfile{Name: stored.Name, ProfileInput: customprofiles.ProfileInput{ProfileDefinition: stored.Definition}}
		if stored.Default {
			named.Default = new(true)
		}
		list = append(list, named)
	}
	return list, err
}
