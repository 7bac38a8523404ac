package source

import (
	"bytes"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook/internal/core/usertext"
	"github.com/surehook/surehook/internal/relay/audit"
)

const (
	batchEvents = 256     // as many as the store likes in one transaction
	batchBytes  = 1 << 20 // of the events' objects, about
	batchLines  = 8 << 20 // bytes looked through for one batch, about
)

// decoder is the state that a source keeps from one batch to the next.
type decoder struct {
	parser audit.Parser
	prefix atomic.Pointer[audit.Prefix]
}

// SetPrefix implements Source.
func (d *decoder) SetPrefix(p *audit.Prefix) { d.prefix.Store(p) }

// collector sorts lines into a batch.
type collector struct {
	*decoder
	source string
	now    time.Time
	id     func(line []byte, offset int64) string // of a line's event
	batch  *Batch
	seen   int // bytes of lines
	event  audit.Event
	wide   bool // the first line is in UTF-16 or UTF-32
}

func newCollector(d *decoder, source string, now time.Time, id func([]byte, int64) string) *collector {
	d.parser.Prefix = d.prefix.Load()
	return &collector{decoder: d, source: source, now: now, id: id, batch: &Batch{}}
}

func (c *collector) full() bool {
	return len(c.batch.Events) >= batchEvents || c.batch.held >= batchBytes || c.seen >= batchLines
}

// line takes a line, without its newline, that begins at an offset.
func (c *collector) line(line []byte, offset int64) {
	c.seen += len(line) + 1
	line = bytes.TrimSuffix(line, []byte("\r"))
	if len(line) > MaxLine {
		c.tooLong()
		return
	}
	if c.batch.Lines++; c.batch.Lines == 1 {
		c.wide = usertext.DetectEncoding(line).Wide()
	}
	switch c.parser.Parse(line, &c.event) {
	case audit.Audit:
		ev := c.event
		ev.ID, ev.Source, ev.Received = c.id(line, offset), c.source, c.now
		c.batch.Events = append(c.batch.Events, ev)
		c.batch.held += len(ev.JSON)
	case audit.Malformed:
		c.batch.Malformed++
	case audit.Rejected:
		c.batch.Rejected++
		c.batch.NotAudit++
	default:
		c.batch.NotAudit++
	}
}

// tooLong counts a line that isn't looked at.
func (c *collector) tooLong() {
	c.batch.Lines++
	c.batch.TooLong++
}
