package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/surehook/surehook/internal/core/text/parse"
)

// Env is the process around a command.
type Env struct {
	Args    []string // without the program's name
	Environ []string
	Stdin   io.Reader
	Stdout  io.Writer
	Stderr  io.Writer

	StdinTerminal  bool
	StdoutTerminal bool
	StderrTerminal bool
}

func (e Env) getenv(name string) string {
	for _, kv := range e.Environ {
		if k, v, _ := strings.Cut(kv, "="); k == name {
			return parse.Trim(v)
		}
	}
	return ""
}

// lookup returns an environment variable unchanged, because it may be a secret.
func (e Env) lookup(name string) (string, bool) {
	for _, kv := range e.Environ {
		if k, v, ok := strings.Cut(kv, "="); ok && k == name {
			return v, true
		}
	}
	return "", false
}

// cmd is what every command has at hand.
type cmd struct {
	env     Env     // the streams and environment variables
	version string  // the version that the banner, the API, metrics, MCP and User-Agent report
	out     *output // writes results; set after the flags are parsed
	json    bool    // --json
	url     string  // --server
}

// say tells people something, beside the result.
func (c *cmd) say(format string, args ...any) {
	_, _ = fmt.Fprintln(c.env.Stderr, printable(fmt.Sprintf(format, args...))) // nowhere is left to say that it failed
}

func (c *cmd) warn(message string) { c.say("warning: %s", message) }

func (c *cmd) warnAll(messages []string) {
	for _, message := range messages {
		c.warn(message)
	}
}

// hint tells people what they may want to do next; programs know.
func (c *cmd) hint(format string, args ...any) {
	if !c.json {
		c.say(format, args...)
	}
}
