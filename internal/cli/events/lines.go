package events

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/eventfile"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/shell"
)

// imported counts what became of the lines of a file.
type imported struct {
	accepted, duplicates, refused, last int
	unit                                string // see eventfile.File

	unrouted      int    // accepted events without a delivery
	firstUnrouted string // the ID of the first of them
}

// publishLines imports a file; refused lines don't stop it.
func publishLines(ctx context.Context, c *kit.CLI, api *client.Client, file string) error {
	in, total, err := lines(c, file)
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }() // it was only read
	read := &meter{r: in}
	events, err := eventfile.Open(read)
	if err != nil {
		return kit.Fail(kit.ExitUsage, "nothing was published", "--lines: %w", err)
	}
	sum := imported{unit: events.Unit}
	show, end := c.Bar("bytes read")
	err = api.PublishLines(ctx, events, func(lines []client.Line) error {
		for _, l := range lines {
			if err := countImported(c, &sum, l); err != nil {
				return err
			}
		}
		if total > 0 {
			show(int(read.n), int(total))
		}
		return nil
	})
	end()
	say := c.Out.Line
	if c.JSON {
		say = c.Say // standard output is for the lines' own objects
	}
	say("%d accepted, %d already published, %d rejected", sum.accepted, sum.duplicates, sum.refused)
	if sum.unrouted > 0 {
		c.Say("%s no delivery. For the reason, run: surehook events get %s", kit.Plural(sum.unrouted, "event got", "events got"), shell.Arg(sum.firstUnrouted))
	}
	switch {
	case err != nil:
		return c.Unfinished(err, fmt.Sprintf("Stopped after %s %d. Publish the rest again; events that have an ID are deduplicated.", sum.unit, sum.last))
	case sum.refused > 0:
		return kit.Fail(kit.ExitFailed, "fix the causes above and publish the rejected "+sum.unit+"s again", "%s rejected", kit.Plural(sum.refused, sum.unit+" was", sum.unit+"s were"))
	}
	return nil
}

// lines opens the file, and tells its size where it has one.
func lines(c *kit.CLI, file string) (io.ReadCloser, int64, error) {
	if file == "-" {
		if c.Env.StdinTerminal {
			return nil, 0, kit.Usage("nothing to publish: pass a file or pipe events to standard input")
		}
		return io.NopCloser(c.Env.Stdin), 0, nil
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, 0, kit.Fail(kit.ExitUsage, "", "--lines: %w", err)
	}
	if info, err := f.Stat(); err == nil {
		return f, info.Size(), nil
	}
	return f, 0, nil
}

// countImported counts a line, and tells of one that was refused.
func countImported(c *kit.CLI, sum *imported, l client.Line) error {
	sum.last = l.N
	switch {
	case l.Error != nil:
		sum.refused++
		c.Say("%s %d rejected: %s", sum.unit, l.N, kit.OneLine(l.Error.Message))
	case l.Duplicate:
		sum.duplicates++
	default:
		sum.accepted++
		if l.Deliveries == 0 {
			sum.unrouted++
			sum.firstUnrouted = cmp.Or(sum.firstUnrouted, l.ID)
		}
	}
	if c.JSON {
		return c.Out.Value(l)
	}
	return nil
}

// meter counts what is read through it.
type meter struct {
	r io.Reader
	n int64
}

func (m *meter) Read(p []byte) (int, error) {
	n, err := m.r.Read(p)
	m.n += int64(n)
	return n, err
}
