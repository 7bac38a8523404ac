package kit

import (
	"strings"

	"github.com/spf13/cobra"
)

// Group is the action of a command that only has subcommands. It prints the help, or reports an
// unknown subcommand.
func Group(cc *cobra.Command, args []string) error {
	if len(args) == 0 {
		if asJSON, err := cc.Flags().GetBool("json"); err == nil && asJSON {
			return Usage("--json requires a command")
		}
		return cc.Help()
	}
	if near := cc.SuggestionsFor(args[0]); len(near) > 0 {
		return Usage("%s has no command %q; did you mean %s?", cc.CommandPath(), args[0], strings.Join(near, " or "))
	}
	return Usage("%s has no command %q", cc.CommandPath(), args[0])
}

// Exactly requires one argument for each name.
func Exactly(names ...string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		switch {
		case len(args) < len(names):
			return Usage("missing argument %s", names[len(args)])
		case len(args) > len(names):
			return unexpectedArgument(args, len(names))
		}
		return nil
	}
}

// unexpectedArgument reports args[i]. Text that could be a key or a connection
// string is identified only by its position.
func unexpectedArgument(args []string, i int) error {
	if len(args[i]) >= 16 || strings.ContainsAny(args[i], ":=") {
		return Usage("unexpected argument at position %d", i+1)
	}
	return Usage("unexpected argument %q", args[i])
}

// UpTo accepts up to most arguments.
func UpTo(most int) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) > most {
			return unexpectedArgument(args, most)
		}
		return nil
	}
}
