package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/text/parse"
)

// flagError turns an error in a command's flags into a usage error, with the likely spelling of
// an unknown flag.
func flagError(cc *cobra.Command, err error) error {
	if args := cc.Flags().Args(); isGroup(cc) && len(args) > 0 {
		return kit.Group(cc, args) // the flag belongs to the subcommand that was misspelled
	}
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return kit.Usage("%s", err)
	}
	name := unknown.GetSpecifiedName()
	if letters := unknown.GetSpecifiedShortnames(); letters != "" {
		name, _, _ = strings.Cut(letters, "=") // a long name after one dash
	}
	if argument := strings.ToUpper(name); slices.Contains(argumentNames(cc), argument) {
		return kit.Usage("%s; %s is an argument: %s", err, argument, cc.UseLine())
	}
	return kit.Usage("%s%s", err, parse.DidYouMean(likelyFlag(cc, name)))
}

// argumentNames returns the placeholders in a command's usage line, such as URL.
func argumentNames(cc *cobra.Command) []string {
	return strings.FieldsFunc(cc.Use, func(r rune) bool { return strings.ContainsRune(" []|.…", r) })
}

// likelyFlag returns the flag, with its dashes, that an unknown name probably means, or "".
func likelyFlag(cc *cobra.Command, name string) string {
	if slices.Contains(serverCommands, cc.Name()) {
		if setting := config.Synonym(name); cc.Flags().Lookup(setting) != nil {
			return "--" + setting
		}
	}
	var known []string
	cc.Flags().VisitAll(func(f *pflag.Flag) { known = append(known, "--"+f.Name) })
	return parse.Suggest(name, known)
}

// suggestCommand adds the likely spelling to cobra's error for an unknown top-level command. It
// returns other errors unchanged.
func suggestCommand(root *cobra.Command, err error) error {
	var name string
	if _, other := fmt.Sscanf(err.Error(), "unknown command %q", &name); other != nil {
		return err
	}
	return kit.Usage("%s%s", err, parse.DidYouMean(kit.LikelyCommand(root, name)))
}
