package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/internal/testkit"
)

func TestCommandsAreDocumented(t *testing.T) {
	var table strings.Builder
	table.WriteString("| Command | Description |\n|---|---|\n")
	var walk func(*cobra.Command)
	walk = func(parent *cobra.Command) {
		for _, sub := range parent.Commands() {
			if !sub.HasSubCommands() || sub.Args != nil {
				fmt.Fprintf(&table, "| `%s` | %s |\n", strings.TrimPrefix(sub.CommandPath(), "surehook "), sub.Short)
			}
			walk(sub)
		}
	}
	walk(new(cmd).root())
	testkit.DocSection(t, "../../docs/cli.md", "commands", table.String())
}
