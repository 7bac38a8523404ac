package kit

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"iter"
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

// Listing describes how List prints items of type T.
type Listing[T any] struct {
	Limit int            // rows at most; 0: all
	Head  []string       // the column names
	Row   func(T) []Cell // formats one item
	None  string         // the message for an empty list
}

// List prints items as JSON lines or a table. If there are none, it says so on standard error.
func List[T any](c *CLI, seq iter.Seq2[T, error], l Listing[T]) error {
	var rows [][]Cell
	n := 0
	for v, err := range seq {
		if err != nil {
			return err
		}
		if c.JSON {
			if err := c.Out.Value(v); err != nil {
				return err
			}
		} else {
			rows = append(rows, l.Row(v))
		}
		if n++; l.Limit > 0 && n == l.Limit {
			break
		}
	}
	switch {
	case n == 0:
		c.Say("%s", l.None)
		return nil
	case c.JSON:
		return nil
	}
	return c.Out.Table(l.Head, rows)
}

// Each adapts a slice for List.
func Each[T any](all []T) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for _, v := range all {
			if !yield(v, nil) {
				return
			}
		}
	}
}

// LimitFlag adds --limit to a command, with otherwise as its default.
func LimitFlag(cc *cobra.Command, limit *int, otherwise int) {
	cc.Flags().IntVar(limit, "limit", otherwise, "maximum number of rows; 0 for all")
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
func Stamp(s *string) Cell { return Optional(Moment(Deref(s))) }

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
		return Text("–")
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
	case "pending", "running", "cancelled", "paused", "orphaned":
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
