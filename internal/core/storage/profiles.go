package storage

import (
	"context"

	"github.com/surehook/surehook"
)

// Profiles stores custom profiles. Definitions are normalized, and results must not be changed.
type Profiles interface {
	// PutProfile creates or replaces a profile, and returns it. A nil makeDefault keeps that setting. It
	// fails with a conflict if the wire format would change while endpoints use the profile.
	// If nothing changes, it writes no audit entry.
	PutProfile(ctx context.Context, name string, d *surehook.ProfileDefinition, makeDefault *bool, a *surehook.AuditEntry) (*surehook.CustomProfile, error)
	// CheckProfile fails as PutProfile would, and stores nothing.
	CheckProfile(ctx context.Context, name string, d *surehook.ProfileDefinition) error
	// DeleteProfile fails with a conflict while endpoints use the profile.
	DeleteProfile(ctx context.Context, name string, a *surehook.AuditEntry) error
	// Profile returns a profile by name.
	Profile(ctx context.Context, name string) (*surehook.CustomProfile, error)
	// DefaultProfile returns the profile that is marked as the default, or nil.
	DefaultProfile(ctx context.Context) (*surehook.CustomProfile, error)
	// ListProfiles returns all profiles by name.
	ListProfiles(ctx context.Context) ([]*surehook.CustomProfile, error)
	// ProfileFormat returns a wire format that a profile has or had, by its profiles.FormatID.
	ProfileFormat(ctx context.Context, id string) (*surehook.ProfileDefinition, error)
}
