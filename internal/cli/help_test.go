package cli

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rivo/uniseg"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/surehook/surehook/internal/cli/kit"
)

// output runs a command that must succeed, on a terminal of 80 columns.
func output(t *testing.T, args ...string) string {
	t.Helper()
	var stdout, stderr strings.Builder
	if code := Main(t.Context(), Env{Args: args, Stdout: &stdout, Stderr: &stderr, Width: 80}); code != kit.ExitOK {
		t.Fatalf("%q: exit %d, want 0\n%s", args, code, &stderr)
	}
	return stdout.String()
}

func commandPath(cc *cobra.Command, more ...string) []string {
	return append(strings.Fields(commandName(cc)), more...)
}

// offeredFlags returns the completions of "--", before and after the required flags are given.
func offeredFlags(t *testing.T, cc *cobra.Command) string {
	t.Helper()
	args := slices.Concat([]string{"__complete"}, commandPath(cc))
	offered := output(t, append(args, "--")...)
	cc.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Annotations[cobra.BashCompOneRequiredFlag] != nil {
			args = append(args, "--"+f.Name, "value")
		}
	})
	return offered + output(t, append(args, "--")...)
}

func TestHelpStartsWithTheFirstCommands(t *testing.T) {
	help := output(t, "--help")
	var listed []string
	for _, match := range regexp.MustCompile(`(?m)^  ([a-z-]+)   `).FindAllStringSubmatch(help, 5) {
		listed = append(listed, match[1])
	}
	if want := []string{"demo", "serve", "endpoints", "events", "listen"}; !slices.Equal(listed, want) {
		t.Errorf("the help starts with %v, want %v", listed, want)
	}
	if strings.Index(help, "Exit codes") < strings.Index(help, "Tools:") {
		t.Errorf("want the exit codes after the commands:\n%s", help)
	}
}

func TestHelpAndCompletionOfferEveryFlagAndCommand(t *testing.T) {
	walkCommands(root(new(kit.CLI)), func(cc *cobra.Command) {
		siblings := commandPath(cc)
		siblings = siblings[:len(siblings)-1]
		if !strings.Contains(output(t, slices.Concat(siblings, []string{"--help"})...), "\n  "+cc.Name()+" ") {
			t.Errorf("%s is missing from its parent's help", commandName(cc))
		}
		if !strings.Contains("\n"+output(t, slices.Concat([]string{"__complete"}, siblings, []string{""})...), "\n"+cc.Name()+"\t") {
			t.Errorf("completion does not offer %s", commandName(cc))
		}
		help := output(t, commandPath(cc, "--help")...)
		offered := offeredFlags(t, cc)
		cc.InheritedFlags() // merges them into Flags
		cc.Flags().VisitAll(func(f *pflag.Flag) {
			rows := regexp.MustCompile(`(?m)^  (-\w, |    )--`+f.Name+`( |$)`).FindAllString(help, -1)
			if len(rows) != 1 {
				t.Errorf("the help of %s lists --%s %d times, want once", commandName(cc), f.Name, len(rows))
			}
			if !strings.Contains(offered, "--"+f.Name+"\t") {
				t.Errorf("completion does not offer %s --%s", commandName(cc), f.Name)
			}
		})
	})
}

func TestHelpFitsTheTerminal(t *testing.T) {
	walkCommands(root(new(kit.CLI)), func(cc *cobra.Command) {
		help := strings.Replace(output(t, commandPath(cc, "--help")...), cc.Example, "", 1) // examples must stay whole
		for line := range strings.SplitSeq(help, "\n") {
			if uniseg.StringWidth(line) > 80 {
				t.Errorf("the help of %s has a line of more than 80 columns: %s", commandName(cc), line)
			}
		}
	})
}

func TestLongCommandsStartWithAnExampleAndCommonFlags(t *testing.T) {
	const mostUngrouped = 10
	c := new(kit.CLI)
	walkCommands(root(c), func(cc *cobra.Command) {
		ungrouped := unlistedFlags(cc.LocalNonPersistentFlags())
		groups := c.FlagGroups(cc)
		if groups == nil {
			if len(ungrouped.order) > mostUngrouped {
				t.Errorf("%s has %d flags: group them with GroupFlags", commandName(cc), len(ungrouped.order))
			}
			return
		}
		if common := len(ungrouped.take(groups[0].Flags)); common < 5 || common > 8 {
			t.Errorf("%s has %d common flags, want five to eight", commandName(cc), common)
		}
		if cc.Example == "" {
			t.Errorf("%s has no example", commandName(cc))
		}
		for _, group := range groups {
			ungrouped.take(group.Flags)
		}
		if rest := ungrouped.takeRest(); len(rest) > 1 {
			t.Errorf("%s has flags in no group, want at most one: %v", commandName(cc), rest)
		}
	})
}
