package operator

import (
	"cmp"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/config"
)

// serverFlags adds --config and the named flags of serve to a command. The returned
// function loads the configuration as serve does.
func serverFlags(c *kit.CLI, cc *cobra.Command, names ...string) func() (config.Config, error) {
	selected := map[string]string{}
	for _, name := range names {
		selected[name] = ""
	}
	config.AddFlags(cc.Flags(), selected)
	file := cc.Flags().String("config", "", "the server's configuration file [SUREHOOK_CONFIG]")
	return func() (config.Config, error) {
		return config.Load(config.Source{File: cmp.Or(*file, c.Env.Getenv("SUREHOOK_CONFIG")), Environ: c.Env.Environ, Flags: cc.Flags(), Warn: c.Warn})
	}
}
