package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/surehook/surehook/internal/cli/kit"
)

// helpPage builds the help of one command, wrapped to a width.
type helpPage struct {
	width    int
	sections []string
}

// helpRow is a flag or a command, and its description.
type helpRow struct{ name, text string }

// printHelp writes a command's help. If the command is the root or has groups of flags, only the
// first paragraph of its description precedes the common case.
func printHelp(c *kit.CLI, cc *cobra.Command) {
	p := &helpPage{width: cmp.Or(c.Env.Width, kit.DefaultWidth)}
	groups := c.FlagGroups(cc)
	summary := strings.TrimSpace(cmp.Or(cc.Long, cc.Short))
	details := ""
	if groups != nil || !cc.HasParent() {
		summary, details, _ = strings.Cut(summary, "\n\n")
	}
	p.prose(summary)
	p.verbatim("Usage", usageLines(cc))
	p.verbatim("Aliases", aliasLine(cc))
	p.verbatim("Examples", cc.Example)
	p.commands(cc)

	flags := unlistedFlags(cc.LocalFlags())
	if groups == nil {
		p.list("Flags", flags.takeRest(), "")
		p.prose(details)
	} else {
		p.list(groups[0].Title, flags.take(groups[0].Flags), "")
		p.prose(details)
		for _, group := range groups[1:] {
			p.list(group.Title, flags.take(group.Flags), group.Note)
		}
		p.list("Other flags", flags.takeRest(), "")
	}
	p.list("Global flags", unlistedFlags(cc.InheritedFlags()).takeRest(), "")
	if cc.HasAvailableSubCommands() {
		p.prose(fmt.Sprintf("Run %s COMMAND --help for a command's flags and examples.", cc.CommandPath()))
	}
	_, _ = io.WriteString(cc.OutOrStdout(), strings.Join(p.sections, "\n\n")+"\n") // the reader may have gone
}

func usageLines(cc *cobra.Command) string {
	var lines []string
	if !isGroup(cc) {
		lines = append(lines, "  "+cc.UseLine())
	}
	if cc.HasAvailableSubCommands() {
		lines = append(lines, "  "+cc.CommandPath()+" [command]")
	}
	return strings.Join(lines, "\n")
}

// isGroup reports whether a command's only valid arguments are its subcommands.
func isGroup(cc *cobra.Command) bool { return cc.HasSubCommands() && cc.Args == nil }

func aliasLine(cc *cobra.Command) string {
	if len(cc.Aliases) == 0 {
		return ""
	}
	return "  " + cc.NameAndAliases()
}

// verbatim adds lines that are not wrapped, so that they can be pasted into a shell.
func (p *helpPage) verbatim(title, lines string) {
	if lines != "" {
		p.sections = append(p.sections, title+":\n"+lines)
	}
}

// prose adds paragraphs. One that is too wide is wrapped again, unless it has indented lines.
func (p *helpPage) prose(text string) {
	if text == "" {
		return
	}
	for paragraph := range strings.SplitSeq(text, "\n\n") {
		lines := strings.Split(paragraph, "\n")
		tooWide := slices.ContainsFunc(lines, func(line string) bool { return len(line) > p.width })
		indented := slices.ContainsFunc(lines, func(line string) bool { return strings.TrimLeft(line, " \t") != line })
		if tooWide && !indented {
			lines = kit.Wrap(paragraph, p.width)
		}
		p.sections = append(p.sections, strings.Join(lines, "\n"))
	}
}

// list adds rows in two columns. A name that would take over half of the width gets its own line.
func (p *helpPage) list(title string, rows []helpRow, note string) {
	const margin, gap = "  ", "   "
	if len(rows) == 0 {
		return
	}
	column := len(margin + gap + "--name")
	for _, row := range rows {
		if end := len(margin + row.name + gap); end <= p.width/2 {
			column = max(column, end)
		}
	}
	lines := []string{title + ":"}
	for _, row := range rows {
		start := margin + row.name
		if len(start+gap) > column {
			lines = append(lines, start)
			start = ""
		}
		for _, text := range kit.Wrap(row.text, p.width-column) {
			lines = append(lines, fmt.Sprintf("%-*s%s", column, start, text))
			start = ""
		}
	}
	for _, text := range kit.Wrap(note, p.width-len(margin)) {
		lines = append(lines, margin+text)
	}
	p.sections = append(p.sections, strings.Join(lines, "\n"))
}

// commands adds a command's subcommands, under the titles of their groups.
func (p *helpPage) commands(cc *cobra.Command) {
	subcommands := slices.Clone(cc.Commands())
	if !cc.HasParent() {
		slices.SortStableFunc(subcommands, func(a, b *cobra.Command) int { return prominence(b) - prominence(a) })
	}
	for _, group := range slices.Concat(cc.Groups(), []*cobra.Group{{Title: "Commands"}}) {
		var rows []helpRow
		for _, sub := range subcommands {
			if sub.GroupID == group.ID && !sub.Hidden {
				rows = append(rows, helpRow{sub.Name(), sub.Short})
			}
		}
		p.list(group.Title, rows, "")
	}
}

// prominence is higher for a top-level command that is listed earlier in its group.
func prominence(cc *cobra.Command) int {
	leading := slices.Concat(firstCommands, dailyCommands)
	if i := slices.Index(leading, cc.Name()); i >= 0 {
		return len(leading) - i
	}
	return 0
}

// flagRows holds the flags that a page has not listed yet.
type flagRows struct {
	order []string
	rows  map[string]helpRow
}

func unlistedFlags(flags *pflag.FlagSet) *flagRows {
	r := &flagRows{rows: map[string]helpRow{}}
	flags.VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			r.order = append(r.order, f.Name)
			r.rows[f.Name] = flagRow(f)
		}
	})
	return r
}

func (r *flagRows) take(names []string) []helpRow {
	var rows []helpRow
	for _, name := range names {
		if row, ok := r.rows[name]; ok {
			rows = append(rows, row)
			delete(r.rows, name)
		}
	}
	return rows
}

func (r *flagRows) takeRest() []helpRow { return r.take(r.order) }

func flagRow(f *pflag.Flag) helpRow {
	placeholder, text := pflag.UnquoteUsage(f)
	name := "    --" + f.Name
	if f.Shorthand != "" {
		name = "-" + f.Shorthand + ", --" + f.Name
	}
	if placeholder != "" {
		name += " " + placeholder
	}
	if !slices.Contains([]string{"", "0", "false"}, f.DefValue) {
		text += " (default " + f.DefValue + ")"
	}
	return helpRow{name, text}
}
