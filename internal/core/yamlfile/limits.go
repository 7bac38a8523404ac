package yamlfile

import (
	"fmt"
	"io"

	"github.com/surehook/surehook/internal/core/usertext"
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
	size       // at the node's start while it is open, and then the node's own
	open       bool
	line       int
	flow       int  // the number of brackets around it
	indent     int  // the column of the block collection around it
	indentless bool // a list at that column belongs to the node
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
	tagPrefix int // the length of the longest directive

	blocks     []int  // the columns of the open block collections
	brackets   []byte // of the open flow collections
	newEntry   bool   // the next token starts an entry of a flow collection
	paired     bool   // the entry of a flow list is already counted as a mapping
	afterDash  bool
	keyLine    int // with keyColumn, the start of a node that a colon would make a key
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
	case len(m.blocks)+len(m.brackets) > m.limits.Depth:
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

// indent returns the column of the innermost block collection, or -1.
func (m *meter) indent() int {
	if len(m.blocks) == 0 {
		return -1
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
	for m.indent() > column {
		m.blocks = m.blocks[:len(m.blocks)-1]
	}
	m.closeAnchors(func(a *anchor) bool {
		if indicator && b == '-' && a.indentless {
			return column < a.indent
		}
		return column <= a.indent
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
	case b == '-':
		m.addNodes(1)
	case b == '?':
		m.addNodes(2)
	case m.keyLine == m.line: // otherwise a question mark has counted the pair
		m.closeAnchors(func(a *anchor) bool { return a.line == m.line })
		m.addNodes(2)
		column = m.keyColumn
	}
	if column > m.indent() {
		m.blocks = append(m.blocks, column)
	}
	m.afterDash = b == '-'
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
		a := &anchor{size: m.total, open: true, line: m.line, flow: len(m.brackets), indent: m.indent(), indentless: !m.afterDash}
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
		m.skipBlockScalar(m.indent())
	default:
		m.skipPlain(m.indent(), blockPlainStops)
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
	}
}

// closeAnchors ends the innermost anchored nodes for as long as ended is true.
func (m *meter) closeAnchors(ended func(*anchor) bool) {
	for n := len(m.openAnchors); n > 0 && ended(m.openAnchors[n-1]); n-- {
		a := m.openAnchors[n-1]
		a.size = size{nodes: m.total.nodes - a.nodes, bytes: m.total.bytes - a.bytes}
		a.open = false
		m.openAnchors = m.openAnchors[:n-1]
	}
}
