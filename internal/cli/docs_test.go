package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/testkit"
)

// The table has one row for each top-level command, which names all of its subcommands.
func TestCommandsAreDocumented(t *testing.T) {
	var table strings.Builder
	table.WriteString("| Command | Description |\n|---|---|\n")
	for _, command := range root(new(kit.CLI)).Commands() {
		description := command.Short
		if command.HasSubCommands() {
			description += ": " + strings.Join(subcommandNames(command, ""), ", ")
		}
		fmt.Fprintf(&table, "| `%s` | %s |\n", command.Name(), description)
	}
	testkit.DocSection(t, "../../docs/cli.md", "commands", table.String())
}

func subcommandNames(parent *cobra.Command, prefix string) (names []string) {
	for _, sub := range parent.Commands() {
		name := prefix + sub.Name()
		names = append(names, "`"+name+"`")
		names = append(names, subcommandNames(sub, name+" ")...)
	}
	return names
}
