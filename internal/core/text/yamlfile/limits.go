package yamlfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"

	"go.yaml.in/yaml/v4"
)

// Limits bound a document, with its aliases expanded.
type Limits struct {
	Nodes int // keys and values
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
	maxRepeated    = 32 << 20 // bytes of text that aliases add
	maxPunctuation = 250_000  // characters between the starts of two block collections
)

func (l Limits) tooDeep(line int) *Problem {
	return &Problem{Line: line, Message: fmt.Sprintf("is nested more than %d levels deep", l.Depth)}
}

func (l Limits) tooMany(line int, counted string) *Problem {
	return &Problem{Line: line, Message: fmt.Sprintf("has more than %d keys and values, %s", l.Nodes, counted)}
}

var tagDirective = regexp.MustCompile(`%TAG[ \t]+!`)

// checkText bounds the library's memory, which its own limits do not: it builds a whole document
// first, at about 200 bytes for each node, and copies a %TAG directive's prefix to each node that uses it.
func (l Limits) checkText(text []byte) *Problem {
	if tagDirective.Match(text) {
		return &Problem{Message: "has a %TAG directive, which is not supported; remove it"}
	}
	if estimateNodes(text) > l.Nodes {
		return l.tooMany(0, "estimated from its punctuation")
	}
	return nil
}

// estimateNodes counts the punctuation that can start an entry or a comment, even inside strings.
// The result is an upper bound of the text's nodes, besides its root.
func estimateNodes(text []byte) (nodes int) {
	for i, c := range text {
		endsWord := func() bool { return i+1 == len(text) || text[i+1] <= ' ' || text[i+1] > '~' }
		switch {
		case c == ',', c == '[', c == '{', (c == ':' || c == '?') && endsWord():
			nodes += 2
		case c == ':', c == '?', c == '#', c == '-' && endsWord():
			nodes++
		}
	}
	return nodes
}

// guardedText is the library's input, and stops it at a limit. While the library looks for the
// colon after a possible key, it queues every token, without a limit and at up to 600 bytes each.
// Nearly every token needs punctuation, and the start of a block collection ends the search.
type guardedText struct {
	text        io.Reader
	limits      Limits
	punctuation int
	exceeded    *Problem
}

func (g *guardedText) Read(p []byte) (int, error) {
	n, err := g.text.Read(p)
	for _, c := range []byte(`,:?-#&*!"'[]{}`) {
		g.punctuation += bytes.Count(p[:n], []byte{c})
	}
	if g.punctuation > maxPunctuation {
		g.exceeded = &Problem{Message: fmt.Sprintf("has a list, mapping or line with more than %d punctuation characters; split it, or use JSON", maxPunctuation)}
		return 0, g.exceeded
	}
	return n, err
}

// checkDepth is called at the start of each collection.
func (g *guardedText) checkDepth(depth int, at *yaml.DepthContext) error {
	if at.Kind == yaml.DepthKindBlock {
		g.punctuation = 0
	}
	if depth > g.limits.Depth {
		g.exceeded = g.limits.tooDeep(0)
		return g.exceeded
	}
	return nil
}

// explain returns the problem behind an error of the library, which keeps only the text of ours.
func (g *guardedText) explain(err error) *Problem {
	e, ok := errors.AsType[*yaml.LoadError](err)
	if !ok {
		e = &yaml.LoadError{Message: err.Error()}
	}
	if g.exceeded != nil {
		return &Problem{Line: e.Mark.Line, Message: g.exceeded.Message}
	}
	return syntax(e)
}

// expansion measures a document with its aliases expanded. The library limits aliases only
// when it constructs Go values, and not in a tree of nodes.
type expansion struct {
	limits   Limits
	nodes    int
	repeated int
	open     map[*yaml.Node]bool // the anchored nodes around the current one
}

func (l Limits) checkTree(root *yaml.Node) *Problem {
	e := expansion{limits: l, open: map[*yaml.Node]bool{}}
	return e.add(root, 0, nil)
}

// add counts a node that is inside depth collections. alias is the outermost alias that repeats it, or nil.
func (e *expansion) add(n *yaml.Node, depth int, alias *yaml.Node) *Problem {
	if n.Kind == yaml.AliasNode {
		if e.open[n.Alias] {
			return &Problem{Line: n.Line, Message: "has an alias that contains itself"}
		}
		return e.add(n.Alias, depth, cmp.Or(alias, n))
	}
	e.nodes++
	if alias != nil {
		e.repeated += len(n.Value)
	}
	switch line := cmp.Or(alias, n).Line; {
	case e.nodes > e.limits.Nodes:
		return e.limits.tooMany(line, "with aliases expanded")
	case e.repeated > maxRepeated:
		return &Problem{Line: line, Message: fmt.Sprintf("repeats more than %d MiB of text through aliases", maxRepeated>>20)}
	case n.Kind == yaml.ScalarNode:
		return nil
	case depth == e.limits.Depth:
		return e.limits.tooDeep(line)
	}
	if n.Anchor != "" {
		e.open[n] = true
		defer delete(e.open, n)
	}
	for _, child := range n.Content {
		if bad := e.add(child, depth+1, alias); bad != nil {
			return bad
		}
	}
	return nil
}
