package cli

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/core/wire/recorded"
	"github.com/surehook/surehook/profile"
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

// profileFlags let listen and verify check the requests of a custom profile.
type profileFlags struct {
	profile  string
	receiver recorded.Receiver
}

func (f *profileFlags) add(cc *cobra.Command) {
	fs := cc.Flags()
	fs.StringVar(&f.profile, "profile", "", "check a profile instead of a scheme: a file, or a name, which for a custom profile needs a platform key")
	fs.StringVar(&f.receiver.URL, "url", "", "with --profile: the endpoint's URL, if {url} is signed (default: from the request's host and path)")
	fs.StringVar(&f.receiver.Tenant, "tenant", "", "with --profile: the value of {tenant}, if it is signed but in no header")
	fs.StringVar(&f.receiver.Endpoint, "uid", "", "with --profile: the value of {endpoint}, if it is signed but in no header")
	cc.MarkFlagsMutuallyExclusive("profile", "scheme")
}

// load returns the format of a custom profile, or nil. A built-in profile selects its scheme instead.
func (f *profileFlags) load(ctx context.Context, c *cmd, scheme *string) (*recorded.Format, error) {
	if profiles.IsCustom(f.profile) {
		d, err := c.readDefinition(ctx, f.profile)
		if err != nil {
			return nil, err
		}
		return recorded.NewFormat(d), nil
	}
	if f.receiver != (recorded.Receiver{}) {
		return nil, usage("--url, --tenant and --uid require --profile with a custom profile")
	}
	if f.profile == profile.PurpleWolf.Name {
		*scheme = "purple-wolf"
	}
	return nil, nil //nolint:nilnil // a scheme applies
}
