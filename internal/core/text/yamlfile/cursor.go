package yamlfile

import (
	"io"

	"github.com/surehook/surehook/internal/core/text/usertext"
)

const windowBytes = 32 << 10

// byteSet holds the bytes at which cursor.skipTo stops.
type byteSet [256]bool

// stopsAt returns the given bytes, and those that can start a line break or end the text.
func stopsAt(chars string) *byteSet {
	var set byteSet
	for _, c := range []byte(chars + "\x00\r\n\xc2\xe2") {
		set[c] = true
	}
	return &set
}

var lineStops = stopsAt("")

// cursor moves through text of any length in constant memory. A read error ends the text.
type cursor struct {
	source    io.Reader // nil at the end
	window    []byte
	at        int // in window
	passed    int // bytes before window
	line      int
	lineStart int // an offset
}

func newCursor(r io.Reader) cursor {
	return cursor{source: usertext.NewReader(r), window: make([]byte, 0, windowBytes), line: 1}
}

func (c *cursor) offset() int { return c.passed + c.at }

func (c *cursor) column() int { return c.offset() - c.lineStart }

// peek returns a byte shortly after the position, or 0 after the end. YAML forbids that byte.
func (c *cursor) peek(ahead int) byte {
	if i := c.at + ahead; i < len(c.window) {
		return c.window[i]
	}
	return c.refill(ahead)
}

func (c *cursor) refill(ahead int) byte {
	if c.source == nil {
		return 0
	}
	window := c.window[:windowBytes]
	kept := copy(window, c.window[c.at:])
	n, err := io.ReadFull(c.source, window[kept:])
	if err != nil {
		c.source = nil
	}
	c.passed += c.at
	c.at = 0
	c.window = window[:kept+n]
	return c.peek(ahead)
}

// startsWith reports whether a short text is next.
func (c *cursor) startsWith(text string) bool {
	for i := range len(text) {
		if c.peek(i) != text[i] {
			return false
		}
	}
	return true
}

// breakAt returns the length of a line break, or 0. The library also breaks at NEL, LS and PS.
func (c *cursor) breakAt(ahead int) int {
	switch c.peek(ahead) {
	case '\n':
		return 1
	case '\r':
		if c.peek(ahead+1) == '\n' {
			return 2
		}
		return 1
	case 0xc2:
		if c.peek(ahead+1) == 0x85 {
			return 2
		}
	case 0xe2:
		if c.peek(ahead+1) == 0x80 && c.peek(ahead+2)|1 == 0xa9 {
			return 3
		}
	}
	return 0
}

// blankAt reports white space, a line break or the end.
func (c *cursor) blankAt(ahead int) bool {
	b := c.peek(ahead)
	return b == ' ' || b == '\t' || b == 0 || c.breakAt(ahead) > 0
}

// skipBreak passes a line break, and reports whether there was one.
func (c *cursor) skipBreak() bool {
	size := c.breakAt(0)
	if size == 0 {
		return false
	}
	c.at += size
	c.line++
	c.lineStart = c.offset()
	return true
}

// skipRun passes all repetitions of a byte.
func (c *cursor) skipRun(b byte) {
	for c.peek(0) == b {
		rest := c.window[c.at:]
		n := 1
		for n < len(rest) && rest[n] == b {
			n++
		}
		c.at += n
	}
}

// skipSpace passes white space and line breaks.
func (c *cursor) skipSpace() {
	for {
		if b := c.peek(0); b == ' ' || b == '\t' {
			c.skipRun(b)
		} else if !c.skipBreak() {
			return
		}
	}
}

// skipTo advances to the next byte of a set from stopsAt, and returns it.
func (c *cursor) skipTo(stops *byteSet) byte {
	for c.peek(0) != 0 {
		for i, b := range c.window[c.at:] {
			if stops[b] {
				c.at += i
				return b
			}
		}
		c.at = len(c.window)
	}
	return 0
}

// skipLine advances to the end of the line.
func (c *cursor) skipLine() {
	for c.skipTo(lineStops) != 0 && c.breakAt(0) == 0 {
		c.at++
	}
}

// atMarker reports whether the line starts or ends a document.
func (c *cursor) atMarker() bool {
	return c.column() == 0 && (c.startsWith("---") || c.startsWith("...")) && c.blankAt(3)
}

var (
	singleQuotedStops = stopsAt(`'`)
	doubleQuotedStops = stopsAt(`"\`)
	blockPlainStops   = stopsAt(" \t:")
	flowPlainStops    = stopsAt(" \t:,?[]{}")
	wordStops         = stopsAt(" \t")
)

// skipQuoted passes a quoted scalar.
func (c *cursor) skipQuoted(quote byte, stops *byteSet) {
	c.at++
	for {
		switch c.skipTo(stops) {
		case 0:
			return
		case quote:
			c.at++
			if quote == '"' || c.peek(0) != quote {
				return
			}
		case '\\':
			c.at++
		}
		if !c.skipBreak() && c.peek(0) != 0 {
			c.at++
		}
	}
}

// skipPlain passes an unquoted scalar, which continues on lines that are indented by more than indent.
func (c *cursor) skipPlain(indent int, stops *byteSet) {
	c.at++
	for {
		switch b := c.skipTo(stops); {
		case b == 0:
			return
		case c.blankAt(0):
			c.skipSpace()
			if c.column() <= indent || c.peek(0) == '#' || c.atMarker() {
				return
			}
		case b > 0x7f, b == ':' && !c.blankAt(1):
			c.at++
		default:
			return
		}
	}
}

// skipBlockScalar passes a scalar that starts with | or >, in a collection at column parent.
func (c *cursor) skipBlockScalar(parent int) {
	indent := 0 // of the content; 0 until it is known
	for _, b := range []byte{c.peek(1), c.peek(2)} {
		if b >= '1' && b <= '9' {
			indent = max(parent, 0) + int(b-'0')
		} else if b != '+' && b != '-' {
			break
		}
	}
	c.skipLine()
	least := max(parent+1, 1)
	for c.skipBreak() {
		c.skipRun(' ')
		least = max(least, c.column())
		if c.breakAt(0) > 0 {
			continue
		}
		if indent == 0 {
			indent = least
		}
		if c.column() < indent {
			return
		}
		c.skipLine()
	}
}

// skipName passes an anchor or an alias, and returns the FNV-1a hash of its name.
func (c *cursor) skipName() uint64 {
	hash := uint64(14695981039346656037)
	for c.at++; isNameByte(c.peek(0)); c.at++ {
		hash = (hash ^ uint64(c.peek(0))) * 1099511628211
	}
	return hash
}

func isNameByte(b byte) bool {
	return b >= 'a' && b <= 'z' || b >= 'A' && b <= 'Z' || b >= '0' && b <= '9' || b == '_' || b == '-'
}
