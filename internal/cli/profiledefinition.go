package cli

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// isProfileFile reports whether the value of a --profile flag names a file instead of a profile.
func isProfileFile(value string) bool {
	if value == "" || !profiles.IsCustom(value) {
		return false
	}
	if !profiles.ValidName(value) || slices.Contains([]string{".json", ".yaml", ".yml"}, filepath.Ext(value)) {
		return true
	}
	info, err := os.Stat(value)
	return err == nil && !info.IsDir()
}

// readDefinition returns the normalized definition in a file, or that of a stored custom profile.
func (c *cmd) readDefinition(ctx context.Context, fileOrName string) (*surehook.ProfileDefinition, error) {
	if fileOrName == "-" {
		return nil, usage("--profile cannot read standard input; name a file")
	}
	if !isProfileFile(fileOrName) {
		return c.fetchDefinition(ctx, fileOrName)
	}
	in, err := c.readProfileFile(fileOrName)
	if err != nil {
		return nil, err
	}
	d, err := profiles.Normalize(&in.ProfileDefinition)
	if err != nil {
		return nil, fail(exitUsage, "", "%s: %w", fileOrName, err)
	}
	return d, nil
}

func (c *cmd) fetchDefinition(ctx context.Context, name string) (*surehook.ProfileDefinition, error) {
	if c.env.getenv("SUREHOOK_KEY") == "" {
		return nil, usage("--profile: there is no file %s; to read a stored profile, set SUREHOOK_KEY to a platform key", name)
	}
	api, err := c.api()
	if err != nil {
		return nil, err
	}
	stored, err := api.Profiles().Get(ctx, name)
	if err != nil {
		return nil, c.explain(err)
	}
	return profiles.Normalize(&stored.ProfileDefinition)
}
