package kit

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"
)

// Output writes results: JSON lines, or aligned tables with colours on a
// terminal.
type Output struct {
	W        io.Writer // usually standard output
	json     bool
	colour   bool
	terminal bool
	width    int // of the terminal
}

// Output returns a writer for results that follows --json and the terminal's capabilities.
func (c *CLI) Output() *Output {
	return &Output{W: c.Env.Stdout, json: c.JSON, terminal: c.Env.StdoutTerminal, colour: c.colours(c.Env.StdoutTerminal),
		width: cmp.Or(c.Env.Width, DefaultWidth)}
}

// Wording returns the text for a terminal if the output is one. Otherwise it returns the piped
// text, which scripts may depend on.
func (o *Output) Wording(piped, terminal string) string {
	if o.terminal {
		return terminal
	}
	return piped
}

// colours follows https://no-color.org.
func (c *CLI) colours(terminal bool) bool {
	return terminal && c.Env.Getenv("NO_COLOR") == "" && c.Env.Getenv("TERM") != "dumb"
}

// Value writes one JSON value on one line, without escaping for HTML.
func (o *Output) Value(v any) error {
	var line bytes.Buffer
	enc := json.NewEncoder(&line)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return err
	}
	_, err := io.WriteString(o.W, o.JSONText(line.Bytes()))
	return err
}

// JSONText escapes control characters for a terminal. Programs get the exact bytes.
func (o *Output) JSONText(text []byte) string {
	if o.terminal {
		return PrintableJSON(text)
	}
	return string(text)
}

// Colour is an ANSI escape sequence that styles text.
type Colour string

// The colours and styles of text on a terminal.
const (
	Plain  Colour = ""
	Bold   Colour = "\x1b[1m"
	Dim    Colour = "\x1b[2m"
	Red    Colour = "\x1b[31m"
	Green  Colour = "\x1b[32m"
	Yellow Colour = "\x1b[33m"
)

// Paint escapes and colours an argument of Line.
func (o *Output) Paint(c Colour, s string) Verbatim { return Verbatim(o.tint(c, OneLine(s))) }

func (o *Output) tint(c Colour, s string) string {
	if !o.colour || c == Plain || s == "" {
		return s
	}
	return string(c) + s + "\x1b[0m"
}

// Fields writes pairs of names and values as aligned lines. It omits empty values.
func (o *Output) Fields(pairs ...string) error {
	var rows [][2]string
	width := 0
	for i := 0; i+1 < len(pairs); i += 2 {
		if pairs[i+1] == "" {
			continue
		}
		rows = append(rows, [2]string{pairs[i], pairs[i+1]})
		width = max(width, len(pairs[i]))
	}
	for _, r := range rows {
		gap := strings.Repeat(" ", width-len(r[0])+2)
		value := string(IndentLines(r[1], width+2))
		if r[0] == "state" || r[0] == "result" {
			value = o.tint(State(value).Colour, value)
		}
		if _, err := io.WriteString(o.W, o.tint(Dim, r[0])+gap+value+"\n"); err != nil {
			return err
		}
	}
	return nil
}

// Line writes one line. String arguments are escaped unless they are Verbatim.
func (o *Output) Line(format string, args ...any) {
	for i, arg := range args {
		if s, ok := arg.(string); ok {
			args[i] = OneLine(s)
		}
	}
	_, _ = fmt.Fprintf(o.W, format+"\n", args...) // a reader that has gone wants no more
}

// Duration formats a duration in milliseconds, or in seconds if it is long.
func Duration(d time.Duration) string {
	switch {
	case d < 10*time.Millisecond:
		return fmt.Sprintf("%.1f ms", float64(d.Microseconds())/1000)
	case d < 10*time.Second:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	}
	return fmt.Sprintf("%.1f s", d.Seconds())
}
