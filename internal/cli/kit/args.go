package kit

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/internal/core/text/parse"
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
	return Usage("%s has no command %q%s", cc.CommandPath(), args[0], parse.DidYouMean(LikelyCommand(cc, args[0])))
}

// LikelyCommand returns the command below parent that an unknown name probably means, or "".
func LikelyCommand(parent *cobra.Command, name string) string {
	var names, nested []string
	for _, sub := range parent.Commands() {
		if sub.Hidden {
			continue
		}
		names = append(names, sub.Name())
		if hasSubcommand(sub, name) {
			nested = append(nested, sub.CommandPath()+" "+name)
		}
	}
	if len(nested) > 0 {
		const mostOffered = 3
		return strings.Join(nested[:min(len(nested), mostOffered)], " or ")
	}
	if likely := parse.Suggest(name, names); likely != "" {
		return parent.CommandPath() + " " + likely
	}
	return ""
}

func hasSubcommand(cc *cobra.Command, name string) bool {
	return slices.ContainsFunc(cc.Commands(), func(sub *cobra.Command) bool { return sub.Name() == name })
}

// Exactly requires one argument for each name.
func Exactly(names ...string) cobra.PositionalArgs {
	return func(cc *cobra.Command, args []string) error {
		switch {
		case len(args) < len(names):
			return Usage("missing argument %s", names[len(args)])
		case len(args) > len(names):
			return unexpectedArgument(cc, args, len(names))
		}
		return nil
	}
}

// unexpectedArgument reports args[i]. Text that could be a key or a connection
// string is identified only by its position.
func unexpectedArgument(cc *cobra.Command, args []string, i int) error {
	if len(args[i]) >= 16 || strings.ContainsAny(args[i], ":=") {
		return Usage("unexpected argument at position %d", i+1)
	}
	return Usage("unexpected argument %q%s", args[i], parse.DidYouMean(likelyCall(cc, args[i])))
}

// likelyCall corrects an extra argument that is a flag without its dashes, or a subcommand that
// other commands have, as in "deliveries list". It returns "" for any other argument.
func likelyCall(cc *cobra.Command, arg string) string {
	if cc.Flags().Lookup(arg) != nil {
		return "--" + arg
	}
	if slices.ContainsFunc(cc.Root().Commands(), func(other *cobra.Command) bool { return hasSubcommand(other, arg) }) {
		return cc.CommandPath() + ", without " + arg
	}
	return ""
}

// UpTo accepts up to most arguments.
func UpTo(most int) cobra.PositionalArgs {
	return func(cc *cobra.Command, args []string) error {
		if len(args) > most {
			return unexpectedArgument(cc, args, most)
		}
		return nil
	}
}
