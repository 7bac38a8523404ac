package kit

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/core/text/usertext"
)

// DefaultURL is the server's URL if neither --server nor SUREHOOK_URL is set.
const DefaultURL = "http://127.0.0.1:8080"

// Server returns the server's URL from --server, SUREHOOK_URL or the default.
func (c *CLI) Server() string { return cmp.Or(c.URL, c.Env.Getenv("SUREHOOK_URL"), DefaultURL) }

// API returns a client for the server. The key comes only from the environment, because other
// users of the machine can read a command line.
func (c *CLI) API() (*client.Client, error) {
	key := c.Env.Getenv("SUREHOOK_KEY")
	if key == "" {
		return nil, Fail(ExitUsage, "set SUREHOOK_KEY to an API key; the first one was printed when the server first started", "no API key")
	}
	api, err := client.New(c.Server(), key)
	if err != nil {
		return nil, Usage("%s", err)
	}
	return api.WithPublishRetries(0), nil // a user should not wait for a server that is not running
}

// Through returns the action of a command that calls the API. Ctrl-C cancels the context of f,
// and its error goes through Explain.
func (c *CLI) Through(f func(ctx context.Context, api *client.Client, args []string) error) func(*cobra.Command, []string) error {
	return func(cc *cobra.Command, args []string) error {
		api, err := c.API()
		if err != nil {
			return err
		}
		ctx, stop := signal.NotifyContext(cc.Context(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		for i := range args {
			args[i] = parse.Trim(args[i]) // IDs from a file with CRLF line ends, pasted URLs
		}
		return c.Explain(f(ctx, api, args))
	}
}

// When is a flag value for a time: RFC 3339, a date, or a duration ago.
type When struct {
	time.Time
	now func() time.Time
}

func (w *When) String() string {
	if w == nil || w.IsZero() {
		return ""
	}
	return w.Format(time.RFC3339)
}

// Type implements pflag.Value.
func (w *When) Type() string { return "time" }

// Set implements pflag.Value.
func (w *When) Set(s string) (err error) {
	now := time.Now
	if w.now != nil {
		now = w.now
	}
	if w.Time, err = parse.TimeOrAgo(s, now()); err == nil && w.IsZero() {
		w.Time = time.Unix(0, 0).UTC() // the zero time would mean that the flag is absent
	}
	return err
}

// Clock formats a time in UTC, to the second, in a form that time flags accept.
func Clock(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// Moment formats a timestamp from the API as Clock does. An empty or invalid one gives "".
func Moment(s string) string {
	t, err := time.Parse(time.RFC3339, s)
	if err != nil {
		return ""
	}
	return Clock(t)
}

// Stamp returns a cell with a timestamp from the API, or with a dash if there is none.
func Stamp(s *string) Cell {
	t, err := time.Parse(time.RFC3339, Deref(s))
	if err != nil {
		return Text(noValue)
	}
	return Cell{Text: Clock(t), Brief: relative(time.Until(t))}
}

// relative formats the distance to a time in one unit, such as "5m ago" or "in 2h".
func relative(until time.Duration) string {
	const day = 24 * time.Hour
	var length string
	switch d := until.Abs(); {
	case d < 2*time.Minute:
		length = fmt.Sprintf("%ds", d/time.Second)
	case d < 2*time.Hour:
		length = fmt.Sprintf("%dm", d/time.Minute)
	case d < 2*day:
		length = fmt.Sprintf("%dh", d/time.Hour)
	default:
		length = fmt.Sprintf("%dd", d/day)
	}
	if until > 0 {
		return "in " + length
	}
	return length + " ago"
}

// Deref returns *s, or an empty string if s is nil.
func Deref(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// Optional returns a cell with s, or with a dash if s is empty.
func Optional(s string) Cell {
	if s == "" {
		return Text(noValue)
	}
	return Text(s)
}

// State returns a cell with a status in its colour.
func State(s string) Cell {
	switch s {
	case "succeeded", "enabled", "done", "active":
		return Cell{Text: s, Colour: Green}
	case "dead", "failed", "failing", "revoked", "error":
		return Cell{Text: s, Colour: Red}
	case "pending", "degraded", "running", "cancelled", "paused", "held", "orphaned":
		return Cell{Text: s, Colour: Yellow}
	}
	if strings.HasPrefix(s, "disabled") {
		return Cell{Text: s, Colour: Yellow}
	}
	return Text(s)
}

// Did prints the result of a request that has no response body, such as "ID deleted".
func (c *CLI) Did(id, what string) error {
	if c.JSON {
		return c.Out.Value(map[string]string{"id": id, "result": what})
	}
	c.Out.Line("%s %s", id, what)
	return nil
}

// Print prints a result: the value with --json, and otherwise the line.
func (c *CLI) Print(value any, line string) error {
	if c.JSON {
		return c.Out.Value(value)
	}
	c.Out.Line("%s", line)
	return nil
}

// Input reads the JSON value of a flag: the text itself, @FILE, or - for standard input. It
// validates the JSON, because the server could only report that the whole request is invalid.
func (c *CLI) Input(flag, s string) ([]byte, error) {
	raw, from, err := []byte(strings.TrimPrefix(s, usertext.BOM)), "--"+flag, error(nil)
	switch {
	case s == "-":
		from = "standard input (--" + flag + " -)"
		raw, err = usertext.ReadAll(c.Env.Stdin, MaxBody)
	case strings.HasPrefix(s, "@"):
		from = "--" + flag + " " + s
		raw, err = usertext.ReadFile(s[1:], MaxBody)
	}
	if err != nil {
		return nil, Fail(ExitUsage, "", "cannot read %s: %w", from, err)
	}
	raw = bytes.TrimSuffix(bytes.TrimSuffix(raw, []byte("\n")), []byte("\r"))
	if len(bytes.TrimSpace(raw)) == 0 {
		return nil, Usage("%s is empty; provide a JSON value, such as {} or null", from)
	}
	if e, ok := errors.AsType[*client.JSONError](client.CheckJSON(raw)); ok {
		hint := ""
		if from == "--"+flag {
			hint = "quote the JSON for your shell: --" + flag + ` '{"like":"this"}', or read it from a file: --` + flag + " @FILE"
		}
		return nil, Fail(ExitUsage, hint, "%s is not valid JSON at line %d, column %d: %s", from, e.Line, e.Column, e.Reason)
	}
	return raw, nil
}
