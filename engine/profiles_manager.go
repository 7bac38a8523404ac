package engine

import (
	"context"
	"fmt"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/configcache"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/profile"
)

// profileManager stores custom profiles, and finds the profile that a name means.
type profileManager struct {
	profiles.Resolver
	store  storage.Profiles
	config configcache.Writer
	audit  auditFunc
}

// resolveNow is Resolve for the public methods that take no context.
func (pm *profileManager) resolveNow(name string) (profiles.Profile, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return pm.Resolve(ctx, name)
}

// checkConfigured refuses an Options.DefaultProfile that does not exist.
func (pm *profileManager) checkConfigured() error {
	if pm.Configured == "" {
		return nil
	}
	_, err := pm.resolveNow(pm.Configured)
	if surehook.CodeOf(err) == surehook.InvalidRequest {
		return fmt.Errorf("DefaultProfile must be one of %v or a stored custom profile, but is %.64q; store it before you set --default-profile", profile.Names(), pm.Configured)
	}
	return err
}

func (pm *profileManager) put(ctx context.Context, name string, given *surehook.ProfileDefinition, makeDefault *bool, by Actor) (*surehook.CustomProfile, error) {
	if err := profiles.CheckName(name); err != nil {
		return nil, err
	}
	d, err := profiles.Normalize(given)
	if err != nil {
		return nil, err
	}
	details := ""
	if makeDefault != nil {
		details = fmt.Sprintf(`{"default":%t}`, *makeDefault)
	}
	var stored *surehook.CustomProfile
	err = pm.config.Change(func() (err error) {
		stored, err = pm.store.PutProfile(ctx, name, d, makeDefault, pm.audit(by, "profile.put", name, "", details))
		return err
	})
	return stored, err
}

// checkStorable fails with NotFound for a name that no stored profile can have.
func (pm *profileManager) checkStorable(name string) error {
	switch {
	case !profiles.IsCustom(name) && name != "":
		return surehook.Errorf(surehook.NotFound, "%s is a built-in profile, not a custom one", name)
	case !profiles.ValidName(name):
		return surehook.Errorf(surehook.NotFound, "no such profile")
	}
	return nil
}

func (pm *profileManager) get(ctx context.Context, name string) (*surehook.CustomProfile, error) {
	if err := pm.checkStorable(name); err != nil {
		return nil, err
	}
	return pm.store.Profile(ctx, name)
}

func (pm *profileManager) list(ctx context.Context) ([]*surehook.CustomProfile, error) {
	return pm.store.ListProfiles(ctx)
}

func (pm *profileManager) delete(ctx context.Context, name string, by Actor) error {
	if err := pm.checkStorable(name); err != nil {
		return err
	}
	if name == pm.Configured {
		return surehook.Errorf(surehook.Conflict, "the profile %s is the server's --default-profile, so it cannot be deleted", name)
	}
	return pm.store.DeleteProfile(ctx, name, pm.audit(by, "profile.delete", name, "", ""))
}

// format returns a wire format by its ID, or nil if the ID is empty or the store cannot say.
func (pm *profileManager) format(ctx context.Context, id string) *surehook.ProfileDefinition {
	if id == "" {
		return nil
	}
	d, _ := pm.store.ProfileFormat(ctx, id) // the request is then marked as incomplete
	return d
}
