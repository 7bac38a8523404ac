package yamlfile

import (
	"fmt"
	"io"

	"github.com/surehook/surehook/internal/core/text/usertext"
)

// Limits bound a document, with its aliases expanded.
type Limits struct {
	Nodes int // keys, values and comments
	Depth int
}

var (
	// Small is for files that people write.
	Small = Limits{Nodes: 500_000, Depth: 64}
	// Large is for API descriptions and catalogs. Its depth is twice that of a stored schema.
	Large = Limits{Nodes: 2_000_000, Depth: 256}
)

// These limits apply to every document.
const (
	maxRepeated   = 32 << 20 // bytes of text that aliases and tag prefixes add
	maxAnchors    = 100_000
	maxMarkers    = 1000 // directives, and lines that start or end a document
	tokensPerNode = 6    // valid text has fewer: an anchor, a tag, two brackets and a separator
)

const secondDocument = "a second YAML document starts here; remove the --- line, or use one file for each"

func (l Limits) tooDeep() string { return fmt.Sprintf("is nested more than %d levels deep", l.Depth) }

// size is the expanded size of a part of a document.
type size struct{ nodes, bytes int }

// anchor is the node that an alias repeats.
type anchor struct {
	size    // at the node's start while it is open, and then the node's own
	open    bool
	line    int
	depth   int   // of the collections around it
	deepest int   // the greatest depth inside it
	flow    int   // the number of brackets around it
	block   block // the block collection around it
}

// block is an open block collection. A list may have the column of the mapping around it.
type block struct {
	column int
	list   bool
}

// meter measures YAML or JSON without building it. The library has no limits, and takes about
// 170 bytes and a microsecond for each node before it returns any.
//
// The meter finds tokens by the library's rules. It ignores mistakes, because the library
// stops at the first one. It counts a node at the indicator that makes room for it.
type meter struct {
	cursor
	limits  Limits
	problem *Problem

	total     size
	comments  int
	tokens    int
	markers   int
	repeated  int // see maxRepeated
	deepest   int
	tagPrefix int // the length of the longest directive

	blocks     []block
	brackets   []byte // of the open flow collections
	newEntry   bool   // the next token starts an entry of a flow collection
	paired     bool   // the entry of a flow list is already counted as a mapping
	keyLine    int    // with keyColumn, the start of a node that a colon would make a key
	keyColumn  int
	secondLine int // of a marker that follows a collection

	anchors     map[uint64]*anchor
	openAnchors []*anchor
}

// measure returns the problem of a text that exceeds the limits, or nil.
func measure(r io.Reader, limits Limits) *Problem { return newMeter(r, limits).run() }

func newMeter(r io.Reader, limits Limits) *meter {
	return &meter{cursor: newCursor(r), limits: limits, total: size{nodes: 1}, anchors: map[uint64]*anchor{}}
}

func (m *meter) run() *Problem {
	for m.startsWith(usertext.BOM) { // the library skips further marks
		m.at += len(usertext.BOM)
		m.lineStart = m.offset()
	}
	for m.skipSpace(); m.problem == nil && m.peek(0) != 0; m.skipSpace() {
		line := m.line
		m.token()
		m.reach(m.depth())
		if message := m.exceeded(); message != "" {
			return &Problem{Line: line, Message: message}
		}
	}
	return m.problem
}

func (m *meter) exceeded() string {
	switch {
	case m.total.nodes+m.comments > m.limits.Nodes, m.tokens > tokensPerNode*m.limits.Nodes:
		return fmt.Sprintf("has more than %d keys, values and comments, with aliases expanded", m.limits.Nodes)
	case m.deepest > m.limits.Depth:
		return m.limits.tooDeep()
	case m.repeated > maxRepeated:
		return fmt.Sprintf("repeats more than %d MiB of text through aliases or tags", maxRepeated>>20)
	case len(m.anchors) > maxAnchors, len(m.openAnchors) > maxAnchors:
		return fmt.Sprintf("has more than %d anchors", maxAnchors)
	case m.markers > maxMarkers:
		return fmt.Sprintf("has more than %d document markers and directives", maxMarkers)
	}
	return ""
}

func (m *meter) inFlow() bool { return len(m.brackets) > 0 }

func (m *meter) depth() int { return len(m.blocks) + len(m.brackets) }

func (m *meter) reach(depth int) {
	m.deepest = max(m.deepest, depth)
	if n := len(m.openAnchors); n > 0 {
		m.openAnchors[n-1].deepest = max(m.openAnchors[n-1].deepest, depth)
	}
}

// block returns the innermost block collection. Outside of any, its column is -1.
func (m *meter) block() block {
	if len(m.blocks) == 0 {
		return block{column: -1}
	}
	return m.blocks[len(m.blocks)-1]
}

func (m *meter) token() {
	b := m.peek(0)
	if b == '#' {
		m.comments++
		m.skipLine()
		return
	}
	m.tokens++
	if b == '%' && m.column() == 0 || m.atMarker() {
		m.marker(b)
		return
	}
	if m.inFlow() {
		m.flowToken(b)
	} else {
		m.blockToken(b)
	}
}

func (m *meter) marker(b byte) {
	m.markers++
	m.blocks = nil
	m.closeAnchors(func(*anchor) bool { return true })
	if m.total.nodes > 1 {
		m.secondLine = m.line
	}
	if b == '%' {
		m.skipLine()
		m.tagPrefix = max(m.tagPrefix, m.column())
	} else {
		m.at += len("---")
	}
}

func (m *meter) blockToken(b byte) {
	column := m.column()
	indicator := (b == '-' || b == '?' || b == ':') && m.blankAt(1)
	dash := indicator && b == '-'
	for m.block().column > column || !dash && m.block() == (block{column: column, list: true}) {
		m.blocks = m.blocks[:len(m.blocks)-1]
	}
	m.closeAnchors(func(a *anchor) bool {
		if dash && !a.block.list {
			return column < a.block.column
		}
		return column <= a.block.column
	})
	if !indicator {
		if m.keyLine != m.line {
			m.keyLine = m.line
			m.keyColumn = column
		}
		m.node(b)
		return
	}
	switch {
	case dash:
		m.addNodes(1)
	case b == '?':
		m.addNodes(2)
	case m.keyLine == m.line: // otherwise a question mark has counted the pair
		m.closeAnchors(func(a *anchor) bool { return a.line == m.line })
		m.addNodes(2)
		column = m.keyColumn
	}
	if own := (block{column: column, list: dash}); column >= m.block().column && own != m.block() {
		m.blocks = append(m.blocks, own)
	}
	m.keyLine = 0
	m.at++
}

func (m *meter) flowToken(b byte) {
	level := len(m.brackets)
	inList := m.brackets[level-1] == '['
	if b == ',' || b == ':' || b == ']' || b == '}' {
		m.closeAnchors(func(a *anchor) bool { return a.flow >= level })
	}
	switch b {
	case ']', '}':
		m.brackets = m.brackets[:level-1]
		m.newEntry = false
		m.paired = false
		m.at++
		return
	case ',':
		m.newEntry = true
		m.at++
		return
	}
	if m.newEntry {
		m.newEntry = false
		m.paired = !inList
		m.addNodes(1)
		if !inList {
			m.addNodes(1)
		}
	}
	if b != ':' && b != '?' {
		m.node(b)
		return
	}
	if inList && !m.paired {
		m.paired = true
		m.addNodes(2)
	}
	m.at++
}

func (m *meter) addNodes(n int) {
	m.total.nodes += n
	if m.secondLine > 0 {
		m.problem = &Problem{Line: m.secondLine, Message: secondDocument}
	}
}

// node passes a scalar, an alias, a property of a node or an opening bracket.
func (m *meter) node(b byte) {
	start := m.offset()
	switch {
	case b == '[', b == '{':
		m.brackets = append(m.brackets, b)
		m.newEntry = true
		m.at++
	case b == '&':
		a := &anchor{size: m.total, open: true, line: m.line, depth: m.depth(), flow: len(m.brackets), block: m.block()}
		m.anchors[m.skipName()] = a
		m.openAnchors = append(m.openAnchors, a)
	case b == '*':
		m.repeat(m.anchors[m.skipName()])
	case b == '!':
		m.at++
		m.skipTo(wordStops)
		m.repeated += m.tagPrefix
	case b == '"':
		m.skipQuoted(b, doubleQuotedStops)
	case b == '\'':
		m.skipQuoted(b, singleQuotedStops)
	case m.inFlow():
		m.skipPlain(-1, flowPlainStops)
	case b == '|', b == '>':
		m.skipBlockScalar(m.block().column)
	default:
		m.skipPlain(m.block().column, blockPlainStops)
	}
	m.total.bytes += m.offset() - start
}

func (m *meter) repeat(a *anchor) {
	switch {
	case a == nil: // the library reports it
	case a.open:
		m.problem = &Problem{Line: m.line, Message: "has an alias that contains itself"}
	default:
		m.total.nodes += a.nodes
		m.total.bytes += a.bytes
		m.repeated += a.bytes
		m.reach(m.depth() + a.deepest - a.depth)
	}
}

// closeAnchors ends the innermost anchored nodes for as long as ended is true.
func (m *meter) closeAnchors(ended func(*anchor) bool) {
	for n := len(m.openAnchors); n > 0 && ended(m.openAnchors[n-1]); n-- {
		a := m.openAnchors[n-1]
		a.size = size{nodes: m.total.nodes - a.nodes, bytes: m.total.bytes - a.bytes}
		a.open = false
		m.openAnchors = m.openAnchors[:n-1]
		m.reach(a.deepest)
	}
}
