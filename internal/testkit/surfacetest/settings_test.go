package surfacetest

import (
	"testing"

	"github.com/surehook/surehook/internal/config"
)

// The settings' flags are in the section cli.
func settingFacts(*testing.T) facts {
	found := facts{}
	for _, option := range config.Options() {
		found.add("variable", option.Env)
		if !option.EnvOnly {
			found.add("key", option.Name)
		}
	}
	return found
}
