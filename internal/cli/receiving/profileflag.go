package receiving

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/internal/cli/customprofiles"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/core/wire/recorded"
	"github.com/surehook/surehook/profile"
)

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
func (f *profileFlags) load(ctx context.Context, c *kit.CLI, scheme *string) (*recorded.Format, error) {
	if profiles.IsCustom(f.profile) {
		d, err := customprofiles.ReadDefinition(ctx, c, f.profile)
		if err != nil {
			return nil, err
		}
		return recorded.NewFormat(d), nil
	}
	if f.receiver != (recorded.Receiver{}) {
		return nil, kit.Usage("--url, --tenant and --uid require --profile with a custom profile")
	}
	if f.profile == profile.PurpleWolf.Name {
		*scheme = "purple-wolf"
	}
	return nil, nil //nolint:nilnil // a scheme applies
}
