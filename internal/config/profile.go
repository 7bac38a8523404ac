package config

import (
	"errors"
	"slices"
	"strings"

	"github.com/surehook/surehook/profile"
)

func (c *Config) setDefaultProfile(name string) error {
	if !slices.Contains(profile.Names(), name) {
		return errors.New("must be one of " + strings.Join(profile.Names(), ", "))
	}
	c.DefaultProfile = name
	return nil
}
