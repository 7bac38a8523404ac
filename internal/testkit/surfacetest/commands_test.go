package surfacetest

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/cli"
)

var (
	aliasesLine = regexp.MustCompile(`(?m)^Aliases:\n +(.+)$`)
	// flagLine captures the short name, the name, and the placeholder of the value.
	flagLine = regexp.MustCompile(`(?m)^  (?:(-\w), |    )(--[\w-]+)( \S+)?`)
	variable = regexp.MustCompile(`\bSUREHOOK_[A-Z_]*[A-Z]\b`)
)

// unlistedFlags are the spellings that work although no help page lists them as flags.
var unlistedFlags = []string{"sentinel watch --types", "sentinel watch pr --types"}

// commandFacts reads the help pages and the shell completion, as a user could.
func commandFacts(t *testing.T) facts {
	found := facts{}
	describeCommand(t, found, nil)
	for _, usage := range unlistedFlags {
		run(t, strings.Fields(usage+" value --help")...)
		found.add("surehook", usage, "VALUE")
	}
	return found
}

func describeCommand(t *testing.T, found facts, path []string) {
	command := strings.Join(slices.Concat([]string{"surehook"}, path), " ")
	found.add(command)
	describeHelp(found, command, run(t, slices.Concat(path, []string{"--help"})...))

	// Completion of an empty word offers the subcommands and the required flags.
	for line := range strings.Lines(run(t, slices.Concat([]string{"__complete"}, path, []string{""})...)) {
		word, _, isOffer := strings.Cut(line, "\t")
		switch {
		case !isOffer:
		case word == "help": // it offers every other command again
		case strings.HasPrefix(word, "--"):
			found.require(command, word)
		case !strings.HasPrefix(word, "-"):
			describeCommand(t, found, slices.Concat(path, []string{word}))
		}
	}
}

func describeHelp(found facts, command, help string) {
	if match := aliasesLine.FindStringSubmatch(help); match != nil {
		for _, alias := range strings.Split(match[1], ", ")[1:] {
			found.add(command, "has the alias", alias)
		}
	}
	for _, name := range variable.FindAllString(help, -1) {
		found.add("variable", name)
	}
	_, flags, _ := strings.Cut(help, "\nFlags:\n")
	for _, match := range flagLine.FindAllStringSubmatch(flags, -1) {
		short, name, placeholder := match[1], match[2], match[3]
		if name == "--help" {
			continue
		}
		if placeholder == "" {
			found.add(command, name)
		} else {
			found.add(command, name, "VALUE")
		}
		if short != "" {
			found.add(command, name, "has the short name", short)
		}
	}
}

// run returns the output of a command, which must succeed.
func run(t *testing.T, args ...string) string {
	t.Helper()
	var stdout, stderr strings.Builder
	env := cli.Env{Args: args, Stdin: strings.NewReader(""), Stdout: &stdout, Stderr: &stderr}
	if code := cli.Main(t.Context(), env); code != 0 {
		t.Fatalf("surehook %s: exit code %d, want 0\n%s", strings.Join(args, " "), code, &stderr)
	}
	return stdout.String()
}
