package engine

import (
	"context"

	"github.com/surehook/surehook"
)

// PutProfile creates or replaces a custom profile. makeDefault says whether new endpoints that
// name no profile get it; nil keeps that as it is, and Options.DefaultProfile wins. While
// endpoints use the profile, changing its wire format fails with surehook.Conflict.
//
// Custom profiles require the SQLite or PostgreSQL store.
func (e *Engine) PutProfile(ctx context.Context, name string, d surehook.ProfileDefinition, makeDefault *bool, by Actor) (*surehook.CustomProfile, error) {
	return e.profiles.put(ctx, name, &d, makeDefault, by)
}

// Profile returns a custom profile. Its lists and maps must not be changed.
func (e *Engine) Profile(ctx context.Context, name string) (*surehook.CustomProfile, error) {
	return e.profiles.get(ctx, name)
}

// Profiles returns the custom profiles by name. Their lists and maps must not be changed.
func (e *Engine) Profiles(ctx context.Context) ([]*surehook.CustomProfile, error) {
	return e.profiles.list(ctx)
}

// DeleteProfile deletes a custom profile. While endpoints use it, that fails with surehook.Conflict.
func (e *Engine) DeleteProfile(ctx context.Context, name string, by Actor) error {
	return e.profiles.delete(ctx, name, by)
}

// DefaultProfile returns the profile of new endpoints that name none: Options.DefaultProfile, or
// else the custom profile that is the default, or else standard. It returns "" if the store cannot be read.
func (e *Engine) DefaultProfile() string {
	p, _ := e.profiles.resolveNow("")
	return p.Name
}
