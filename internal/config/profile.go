package config

import (
	"errors"
	"strings"

	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/profile"
)

func (c *Config) setDefaultProfile(name string) error {
	if name != "" && !profiles.ValidName(name) { // the engine checks that a custom profile exists
		return errors.New("must be " + strings.Join(profile.Names(), ", ") + " or the name of a custom profile")
	}
	c.DefaultProfile = name
	return nil
}
