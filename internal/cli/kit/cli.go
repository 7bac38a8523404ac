package kit

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/internal/core/text/parse"
)

// Env is the arguments, environment variables and streams of one run.
type Env struct {
	Args    []string // without the program's name
	Environ []string
	Stdin   io.Reader
	Stdout  io.Writer
	Stderr  io.Writer

	StdinTerminal  bool
	StdoutTerminal bool
	StderrTerminal bool
	Width          int // columns of the terminal on standard output; 0 if there is none, or it reports no size
}

// Getenv returns an environment variable without surrounding white space.
func (e Env) Getenv(name string) string {
	for _, kv := range e.Environ {
		if k, v, _ := strings.Cut(kv, "="); k == name {
			return parse.Trim(v)
		}
	}
	return ""
}

// Lookup returns an environment variable unchanged, because it may be a secret.
func (e Env) Lookup(name string) (string, bool) {
	for _, kv := range e.Environ {
		if k, v, ok := strings.Cut(kv, "="); ok && k == name {
			return v, true
		}
	}
	return "", false
}

// CLI holds the streams and global flags of one run of the program. Every command receives it.
type CLI struct {
	Env     Env     // the streams and environment variables
	Version string  // the version that the banner, the API, metrics, MCP and User-Agent report
	Out     *Output // writes results; set after the flags are parsed
	JSON    bool    // --json
	URL     string  // --server

	flagGroups map[*cobra.Command][]FlagGroup
}

// Say prints a message on standard error.
func (c *CLI) Say(format string, args ...any) {
	_, _ = fmt.Fprintln(c.Env.Stderr, Printable(fmt.Sprintf(format, args...))) // a failure to write to standard error cannot be reported
}

// Warn prints a warning on standard error.
func (c *CLI) Warn(message string) { c.Say("warning: %s", message) }

// WarnAll prints each message as a warning.
func (c *CLI) WarnAll(messages []string) {
	for _, message := range messages {
		c.Warn(message)
	}
}

// Hint prints advice on standard error, unless --json is set.
func (c *CLI) Hint(format string, args ...any) {
	if !c.JSON {
		c.Say(format, args...)
	}
}
