package kit

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/internal/config"
)

// FlagGroup is a section of a command's help.
type FlagGroup struct {
	Title string
	Flags []string // names, in the order in which they are shown
	Note  string   // printed below the flags; may be empty
}

// Flags returns a group of the flags whose names are separated by spaces.
func Flags(title, names string) FlagGroup {
	return FlagGroup{Title: title, Flags: strings.Fields(names)}
}

// SettingGroups returns the groups of the server's settings, as in docs/configuration.md.
func SettingGroups() []FlagGroup {
	var groups []FlagGroup
	for _, settings := range config.Groups {
		group := FlagGroup{Title: settings.Title, Flags: settings.Names}
		if variables := settings.Variables(); len(variables) > 0 {
			group.Note = "Only in the environment: " + strings.Join(variables, ", ")
		}
		groups = append(groups, group)
	}
	return groups
}

// GroupFlags makes the help of a long command start with the common flags, whose names are
// separated by spaces, and show the others in groups. A flag appears only in the first place that
// names it. Names that the command lacks are ignored, so similar commands can share groups.
func (c *CLI) GroupFlags(cc *cobra.Command, common string, groups ...FlagGroup) {
	if c.flagGroups == nil {
		c.flagGroups = map[*cobra.Command][]FlagGroup{}
	}
	c.flagGroups[cc] = slices.Concat([]FlagGroup{Flags("Flags", common)}, groups)
}

// FlagGroups returns the groups given to GroupFlags, the common flags first, or nil.
func (c *CLI) FlagGroups(cc *cobra.Command) []FlagGroup { return c.flagGroups[cc] }
