package cli

import (
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/parse"
)

// trimmedFlags hold an identifier or an address, so white space around them is accidental.
var trimmedFlags = []string{"tenant", "partner", "identity", "endpoint", "event", "session", "type", "server", "forward", "addr", "http"}

var zeroPadded = regexp.MustCompile(`^0+(\d+)$`)

// flagValue wraps the value of every flag that takes one. It converts common spellings
// to the form that the wrapped value parses, and records what refuseEmpty needs.
type flagValue struct {
	pflag.Value
	flag  *pflag.Flag
	given []string // each occurrence on the command line
}

// wrapFlags installs flagValue on cc and all of its subcommands.
func wrapFlags(cc *cobra.Command) {
	wrap := func(f *pflag.Flag) {
		if _, done := f.Value.(*flagValue); done || f.NoOptDefVal != "" {
			return
		}
		// The help omits an empty default.
		if f.DefValue == "[]" || f.DefValue == "0s" {
			f.DefValue = ""
		} else if f.Value.Type() == "duration" {
			if d, err := parse.Duration(f.DefValue); err == nil {
				f.DefValue = parse.FormatDuration(d)
			}
		}
		f.Value = &flagValue{Value: f.Value, flag: f}
	}
	cc.Flags().VisitAll(wrap)
	cc.PersistentFlags().VisitAll(wrap)
	for _, sub := range cc.Commands() {
		wrapFlags(sub)
	}
}

// Set implements pflag.Value.
func (v *flagValue) Set(s string) error {
	v.given = append(v.given, s)
	switch kind := v.Type(); {
	case kind == "duration":
		return v.setDuration(s)
	case kind == "int", kind == "int64", kind == "float64":
		s = zeroPadded.ReplaceAllString(parse.Trim(s), "$1") // pflag reads 010 as octal
		if _, err := strconv.ParseFloat(s, 64); err != nil && !strings.HasPrefix(s, "0x") {
			return errors.New("must be a number, without a unit or commas")
		}
	case v.isList():
		return v.setList(s)
	case parse.Trim(s) != "" && slices.Contains(trimmedFlags, v.flag.Name):
		s = parse.Trim(s)
	}
	return v.Value.Set(v.choice(s))
}

func (v *flagValue) isList() bool { return v.Type() == "stringSlice" }

func (v *flagValue) setDuration(s string) error {
	d, err := parse.Duration(s)
	if err == nil {
		return v.Value.Set(d.String())
	}
	// A server setting accepts any text here, and config.Load reports it with its range.
	if v.Value.Set(s) == nil {
		return nil
	}
	return err
}

func (v *flagValue) setList(s string) error {
	// pflag reads one CSV record and would drop the other lines of "$(cat ids.txt)".
	for line := range strings.SplitSeq(s, "\n") {
		if err := v.Value.Set(parse.Trim(line)); err != nil {
			return err
		}
	}
	items := v.items()
	for i := range items {
		items[i] = v.choice(parse.Trim(items[i]))
	}
	return v.Value.(pflag.SliceValue).Replace(items)
}

// items returns the elements of a list or a repeatable flag, and nil for other flags.
func (v *flagValue) items() []string {
	if list, ok := v.Value.(pflag.SliceValue); ok {
		return list.GetSlice()
	}
	return nil
}

// choice returns the offered value that s names in any letter case, or else s.
func (v *flagValue) choice(s string) string {
	if choice, err := parse.Choice(s, v.flag.Annotations[kit.ChoicesAnnotation]...); err == nil {
		return choice
	}
	return s
}
