package storage

import (
	"context"

	"github.com/surehook/surehook"
)

// Profiles stores custom profiles. Definitions are normalized, and results must not be changed.
type Profiles interface {
	// Put creates or replaces a profile, and returns it. A nil makeDefault keeps that setting. It
	// fails with a conflict if the wire format would change while endpoints use the profile.
	// If nothing changes, it writes no audit entry.
	Put(ctx context.Context, name string, d *surehook.ProfileDefinition, makeDefault *bool, a *surehook.AuditEntry) (*surehook.CustomProfile, error)
	// CheckPut fails as Put would, and stores nothing.
	CheckPut(ctx context.Context, name string, d *surehook.ProfileDefinition) error
	// Delete fails with a conflict while endpoints use the profile.
	Delete(ctx context.Context, name string, a *surehook.AuditEntry) error
	// Get returns a profile by name.
	Get(ctx context.Context, name string) (*surehook.CustomProfile, error)
	// Default returns the profile that is marked as the default, or nil.
	Default(ctx context.Context) (*surehook.CustomProfile, error)
	// List returns all profiles by name.
	List(ctx context.Context) ([]*surehook.CustomProfile, error)
	// Format returns a wire format that a profile has or had, by its profiles.FormatID.
	Format(ctx context.Context, id string) (*surehook.ProfileDefinition, error)
}
