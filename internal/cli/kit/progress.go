package kit

import (
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/schollz/progressbar/v3"
)

// Progress reports progress on standard error. It rewrites one line on a terminal, and prints an
// occasional line elsewhere.
type Progress struct {
	w        io.Writer
	Terminal bool // the line is rewritten in place
	quiet    bool
	state    *progressState
}

type progressState struct {
	mu      sync.Mutex
	line    string // the newest, as it is to be shown
	last    string // what it tells
	printed string // what was told
	at      time.Time
	dirty   bool // the terminal's line isn't ended
}

const progressEvery = time.Second // elsewhere than on a terminal

// Progress returns a new progress line, which is silent with --json.
func (c *CLI) Progress() Progress {
	return Progress{w: c.Env.Stderr, Terminal: c.Env.StderrTerminal && c.Env.Getenv("TERM") != "dumb", quiet: c.JSON, state: &progressState{}}
}

// Show updates the status. before is a prefix such as the elapsed time. Without a terminal, a
// change of the prefix alone prints nothing.
func (p Progress) Show(before, line string) {
	if p.quiet {
		return
	}
	s := p.state
	s.mu.Lock()
	defer s.mu.Unlock()
	whole := before + line
	switch {
	case p.Terminal && whole != s.line:
		p.write("\r\x1b[K" + whole)
		s.dirty = true
	case !p.Terminal && line != s.printed && time.Since(s.at) >= progressEvery:
		p.write(whole + "\n")
		s.at, s.printed = time.Now(), line
	}
	if line != s.last || p.Terminal {
		s.line, s.last = whole, line
	}
}

func (p Progress) write(s string) { _, _ = io.WriteString(p.w, s) } // progress that can't be shown stops nothing

// End leaves the last status visible.
func (p Progress) End() {
	if p.state == nil {
		return
	}
	s := p.state
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.dirty:
		p.write("\n")
	case !p.quiet && !p.Terminal && s.last != s.printed:
		p.write(s.line + "\n")
	}
	s.dirty, s.printed = false, s.last
}

// Bar returns functions that update and end a progress bar. Without a terminal, they print an
// occasional line instead.
func (c *CLI) Bar(what string) (show func(done, total int), end func()) {
	if !c.Env.StderrTerminal || c.JSON {
		p := c.Progress()
		return func(done, total int) { p.Show("", fmt.Sprintf("%s: %d of %d", what, done, total)) }, p.End
	}
	var b *progressbar.ProgressBar
	return func(done, total int) {
			if b == nil {
				b = progressbar.NewOptions(total, progressbar.OptionSetWriter(c.Env.Stderr), progressbar.OptionSetDescription(what),
					progressbar.OptionShowCount(), progressbar.OptionSetWidth(30), progressbar.OptionClearOnFinish())
			}
			b.ChangeMax(total)
			_ = b.Set(done) // a bar that can't be drawn is no reason to stop
		}, func() {
			if b != nil {
				_ = b.Finish()
			}
		}
}
