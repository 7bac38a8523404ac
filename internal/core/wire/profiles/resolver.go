package profiles

import (
	"context"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
	"github.com/surehook/surehook/profile"
)

// Store reads custom profiles.
type Store interface {
	Profile(ctx context.Context, name string) (*surehook.CustomProfile, error)
	DefaultProfile(ctx context.Context) (*surehook.CustomProfile, error)
}

// Resolver finds the profile that a name means. It reads the store each time, so that a
// change applies at once on every node.
type Resolver struct {
	Store      Store
	Configured string // the operator's default, which wins over the stored one; may be empty

	drafts Drafts
}

// Resolve returns a built-in or custom profile. The empty name means the default.
func (r Resolver) Resolve(ctx context.Context, name string) (Profile, error) {
	if name == "" {
		name = r.Configured
	}
	if name == "" && r.drafts.Default != nil {
		name = *r.drafts.Default
	}
	if name == "" {
		return r.storedDefault(ctx)
	}
	if mcpevents.IsProfile(name) {
		return Profile{}, errUnknown()
	}
	if d := r.drafts.Definitions[name]; d != nil || !IsCustom(name) {
		return New(name, d), nil
	}
	if !ValidName(name) {
		return Profile{}, errUnknown()
	}
	stored, err := r.Store.Profile(ctx, name)
	if surehook.CodeOf(err) == surehook.NotFound {
		return Profile{}, errUnknown()
	}
	if err != nil {
		return Profile{}, err
	}
	return New(name, &stored.Definition), nil
}

func (r Resolver) storedDefault(ctx context.Context) (Profile, error) {
	stored, err := r.Store.DefaultProfile(ctx)
	if err != nil {
		return Profile{}, err
	}
	if stored == nil {
		return New("", nil), nil
	}
	return New(stored.Name, &stored.Definition), nil
}

func errUnknown() error {
	return surehook.Invalid("profile", "must be "+strings.Join(profile.Names(), ", ")+" or the name of a custom profile")
}

// Drafts are profiles that a plan would store.
type Drafts struct {
	Definitions map[string]*surehook.ProfileDefinition // normalized
	Default     *string                                // the name of the default afterward; nil if it stays
}

// WithDrafts returns a resolver that behaves as if drafts were stored, so that a plan can validate
// the endpoints that use them.
func (r Resolver) WithDrafts(drafts Drafts) Resolver {
	r.drafts = drafts
	return r
}
