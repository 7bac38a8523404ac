package customprofiles

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// IsProfileFile reports whether the value of a --profile flag names a file instead of a profile.
func IsProfileFile(value string) bool {
	if value == "" || !profiles.IsCustom(value) {
		return false
	}
	if !profiles.ValidName(value) || slices.Contains([]string{".json", ".yaml", ".yml"}, filepath.Ext(value)) {
		return true
	}
	info, err := os.Stat(value)
	return err == nil && !info.IsDir()
}

// ReadDefinition returns the normalized definition in a file, or that of a stored custom profile.
func ReadDefinition(ctx context.Context, c *kit.CLI, fileOrName string) (*surehook.ProfileDefinition, error) {
	if fileOrName == "-" {
		return nil, kit.Usage("--profile cannot read standard input; name a file")
	}
	if !IsProfileFile(fileOrName) {
		return fetchDefinition(ctx, c, fileOrName)
	}
	in, err := readProfileFile(c, fileOrName)
	if err != nil {
		return nil, err
	}
	d, err := profiles.Normalize(&in.ProfileDefinition)
	if err != nil {
		return nil, kit.Fail(kit.ExitUsage, "", "%s: %w", fileOrName, err)
	}
	return d, nil
}

func fetchDefinition(ctx context.Context, c *kit.CLI, name string) (*surehook.ProfileDefinition, error) {
	if c.Env.Getenv("SUREHOOK_KEY") == "" {
		return nil, kit.Usage("--profile: there is no file %s; to read a stored profile, set SUREHOOK_KEY to a platform key", name)
	}
	api, err := c.API()
	if err != nil {
		return nil, err
	}
	stored, err := api.Profiles().Get(ctx, name)
	if err != nil {
		return nil, c.Explain(err)
	}
	return profiles.Normalize(&stored.ProfileDefinition)
}
