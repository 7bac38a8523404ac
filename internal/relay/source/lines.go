package source

import (
	"bytes"
	"encoding/json"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook/internal/core/text/usertext"
	"github.com/surehook/surehook/internal/relay/audit"
)

const (
	batchEvents = 256     // as many as the store likes in one transaction
	batchBytes  = 1 << 20 // of the events' objects, about
	batchLines  = 8 << 20 // bytes looked through for one batch, about

	// A log counts as forgeable for this long after a line in a format that lets a client add
	// lines. A rotation does not end that, because it changes none of Traefik's settings.
	forgeableFor = 15 * time.Minute
)

var bom = []byte(usertext.BOM)

// decoder is the state that a source keeps from one batch to the next.
type decoder struct {
	parser  audit.Parser
	joiner  joiner
	prefix  atomic.Pointer[audit.Prefix]
	inspect func(Line) // may be nil
	number  int        // of the lines in earlier batches

	forgeableAt time.Time // when a line of an audit.Kind that is Forgeable was last read
}

func (d *decoder) forgeable(now time.Time) bool {
	return !d.forgeableAt.IsZero() && now.Sub(d.forgeableAt) < forgeableFor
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
	record record
	wide   bool // the first line is in UTF-16 or UTF-32
}

func newCollector(d *decoder, source string, now time.Time, id func([]byte, int64) string) *collector {
	d.parser.Prefix = d.prefix.Load()
	return &collector{decoder: d, source: source, now: now, id: id, batch: &Batch{}}
}

func (c *collector) full() bool {
	return len(c.batch.Events) >= batchEvents || c.batch.held >= batchBytes || c.seen >= batchLines
}

// lines takes whole lines from data, which begins at an offset, until the batch is full.
// It returns their size.
func (c *collector) lines(data []byte, offset int64) (used int) {
	finder := audit.Finder{Data: data, Quoted: bytes.HasPrefix(data, []byte(dockerStart))}
	for !c.full() {
		n := bytes.IndexByte(data[used:], '\n')
		if n < 0 {
			break
		}
		c.line(data[used:used+n], offset+int64(used), finder.Next(used, used+n))
		used += n + 1
	}
	c.joiner.keep()
	return used
}

// last takes a line that has no newline, at the end of the input.
func (c *collector) last(line []byte, offset int64) {
	c.line(line, offset, true)
	c.joiner.keep()
}

// line takes a line, without its newline, that begins at an offset. Unless it is a
// candidate, it can only be a piece of an audit line.
func (c *collector) line(line []byte, offset int64, candidate bool) {
	c.seen += len(line) + 1
	if n := len(line); n > 0 && line[n-1] == '\r' {
		line = line[:n-1]
	}
	if len(line) > MaxLine {
		c.skip(line)
		c.tooLong()
		return
	}
	r := &c.record
	r.unwrap(line)
	if c.batch.Lines++; c.batch.Lines == 1 {
		c.wide = usertext.EncodingOf(line).Wide()
		r.unwrap(bytes.TrimPrefix(line, bom))
	}
	text := r.text
	switch {
	case r.wrapper == unwrapped:
	case r.wrapper == damaged:
		c.joiner.gap()
		c.count(audit.Malformed, line)
		return
	case r.partial || c.joiner.lines[r.stream].open:
		var whole bool
		if text, whole = c.join(r, candidate); !whole {
			return
		}
		candidate = true
	}
	verdict := audit.Foreign
	switch {
	case !candidate:
	case r.wrapper != docker:
		verdict = c.parser.Parse(text, &c.event)
	case audit.Mentions(text):
		verdict = c.parseDocker(line, text)
	}
	if verdict == audit.Audit {
		ev := c.event
		ev.ID, ev.Source, ev.Received = c.id(line, offset), c.source, c.now
		c.batch.Events = append(c.batch.Events, ev)
		c.batch.held += len(ev.JSON)
	}
	if !c.batch.Forgeable {
		c.probe(text)
	}
	if verdict == audit.Foreign && c.inspect == nil { // nearly every line
		c.batch.NotAudit++
		return
	}
	c.count(verdict, text)
}

// join takes a piece of a split line. With the last piece, it returns the whole line, or
// counts a line that needs no parsing.
func (c *collector) join(r *record, candidate bool) (text []byte, whole bool) {
	line := c.joiner.add(r)
	line.candidate = line.candidate || candidate || r.partial && audit.EndsInMark(r.text)
	if r.partial {
		return nil, false
	}
	defer line.close()
	switch {
	case line.tooLong:
		c.batch.TooLong++
	case line.dropped && audit.Mentions(r.text):
		c.count(audit.Malformed, r.text)
	case line.dropped, !line.candidate && c.inspect == nil:
		c.batch.NotAudit++
	default:
		line.keep()
		return line.text, true
	}
	return nil, false
}

// parseDocker parses the escaped text that ends in the given record.
func (c *collector) parseDocker(record, text []byte) audit.Verdict {
	line, ok := unescape(text)
	if !ok || !json.Valid(record) {
		return audit.Malformed
	}
	return c.parser.Parse(line, &c.event)
}

// count counts the current record's text under its verdict, and shows it to the inspector.
func (c *collector) count(verdict audit.Verdict, text []byte) {
	switch verdict {
	case audit.Audit:
	case audit.Malformed:
		c.batch.Malformed++
	case audit.Rejected:
		c.batch.Rejected++
		c.batch.NotAudit++
	case audit.Foreign:
		c.batch.NotAudit++
	}
	if c.inspect != nil {
		c.inspect(Line{Number: c.number + c.batch.Lines, Verdict: verdict, Kind: c.classify(text)})
	}
}

// probe marks the batch if the current record's text is in a format that lets a client add lines.
func (c *collector) probe(text []byte) {
	if audit.MayBeForgeable(text) && c.classify(text).Forgeable() {
		c.forgeableAt = c.now
		c.batch.Forgeable = true
	}
}

func (c *collector) classify(text []byte) audit.Kind {
	if c.record.wrapper == docker {
		text, _ = unescape(text)
	}
	return audit.Classify(text)
}

// skip takes the start of a line that is too long to read, which may be a piece of another.
func (c *collector) skip(start []byte) {
	r := &c.record
	r.unwrap(start)
	switch {
	case r.wrapper == unwrapped:
	case r.wrapper == damaged:
		c.joiner.gap()
	case r.partial:
		c.joiner.lines[r.stream].drop()
	default:
		c.joiner.lines[r.stream].close()
	}
}

// tooLong counts a line that isn't looked at.
func (c *collector) tooLong() {
	c.batch.Lines++
	c.batch.TooLong++
}

// unfinished counts the lines whose last piece will never come.
func (c *collector) unfinished() {
	for stream := range c.joiner.lines {
		line := &c.joiner.lines[stream]
		if line.tooLong {
			c.batch.TooLong++
		} else if line.open && !line.dropped {
			c.batch.Malformed++
		}
		line.close()
	}
}

// end completes the batch. files are the places up to which the source has read.
func (c *collector) end(files []position) *Batch {
	c.number += c.batch.Lines
	c.batch.Forgeable = c.forgeable(c.now)
	c.batch.safe = c.joiner.advance(files, c.seen)
	return c.batch
}
