package main

import (
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
)

const program = "go run ./bench"

// commandList returns the help of the whole program.
func commandList() string {
	var list strings.Builder
	fmt.Fprintf(&list, "Usage: %s COMMAND [flags]\n\n", program)
	for _, c := range commands {
		fmt.Fprintf(&list, "  %-10s %s\n", c.name, c.summary)
	}
	fmt.Fprintf(&list, "\n'%s COMMAND --help' describes a command and its flags.\n", program)
	return list.String()
}

func (c command) writeHelp(out io.Writer, fs *flag.FlagSet) error {
	usage := strings.TrimSpace(c.name + " " + c.argument)
	fmt.Fprintf(out, "Usage: %s %s [flags]\n\n%s\n%s\n\n", program, usage, c.about, c.takes)
	fmt.Fprintf(out, "Example:\n  %s %s %s\n\n", program, c.name, c.example)
	if c.scenarios != nil {
		fmt.Fprintln(out, "Scenarios (default: all):")
		if err := c.scenarios.WriteScenarios(out); err != nil {
			return err
		}
		fmt.Fprintln(out)
	}
	fmt.Fprintln(out, "Flags:")
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fs.VisitAll(func(f *flag.Flag) {
		value, usage := flag.UnquoteUsage(f)
		if !isZero(f.DefValue) {
			usage += " (default " + f.DefValue + ")"
		}
		fmt.Fprintf(w, "  --%s %s\t%s\n", f.Name, strings.ToUpper(value), usage)
	})
	return w.Flush()
}

// isZero reports whether a flag's value is the zero of its type.
func isZero(value string) bool { return slices.Contains([]string{"", "0", "0s", "false"}, value) }
