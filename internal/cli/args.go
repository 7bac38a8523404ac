package cli

import (
	"strings"

	"github.com/spf13/cobra"
)

// group is the action of a command that only holds others.
func group(cc *cobra.Command, args []string) error {
	if len(args) == 0 {
		if asJSON, err := cc.Flags().GetBool("json"); err == nil && asJSON {
			return usage("--json requires a command")
		}
		return cc.Help()
	}
	if near := cc.SuggestionsFor(args[0]); len(near) > 0 {
		return usage("%s has no command %q; did you mean %s?", cc.CommandPath(), args[0], strings.Join(near, " or "))
	}
	return usage("%s has no command %q", cc.CommandPath(), args[0])
}

// exactly asks for as many arguments as there are names.
func exactly(names ...string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		switch {
		case len(args) < len(names):
			return usage("missing argument %s", names[len(args)])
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
		return usage("unexpected argument at position %d", i+1)
	}
	return usage("unexpected argument %q", args[i])
}

// upTo takes that many arguments at most.
func upTo(most int) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) > most {
			return unexpectedArgument(args, most)
		}
		return nil
	}
}
