// Package markdown renders the Markdown of descriptions within limits, and converts the HTML in it.
package markdown

import (
	"bufio"
	"bytes"
	"errors"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/text"
)

// Reference links and table rows can multiply a text's size.
const (
	maxGrowth     = 6       // bytes of output for each byte of Markdown
	growthReserve = 2 << 10 // bytes, for short texts
	maxTableCells = 50_000
)

func maxOutput(source []byte) int { return maxGrowth*len(source) + growthReserve }

// Render returns the HTML of a text, after edit has changed its parsed form. ok is false if the
// text outgrows the limits.
func Render(md goldmark.Markdown, source []byte, edit func(doc ast.Node)) (html string, ok bool) {
	if tableCells(source) > maxTableCells {
		return "", false
	}
	doc := md.Parser().Parse(text.NewReader(source))
	edit(doc)
	out := limitedWriter{limit: maxOutput(source)}
	if md.Renderer().Render(bufio.NewWriter(&out), source, doc) != nil {
		return "", false
	}
	return strings.TrimSpace(out.text.String()), true
}

// Walk visits a node and its descendants in the order of the text.
func Walk(root ast.Node, visit func(ast.Node)) {
	_ = ast.Walk(root, func(n ast.Node, entering bool) (ast.WalkStatus, error) { // the function never fails
		if entering {
			visit(n)
		}
		return ast.WalkContinue, nil
	})
}

// tableCells is an upper bound, because the parser pads each row to the header's width.
func tableCells(source []byte) int {
	lines := 0
	widest := 0
	for line := range bytes.Lines(source) {
		lines++
		widest = max(widest, bytes.Count(line, []byte("|")))
	}
	return lines * widest
}

var errTooLong = errors.New("the rendered text is too long")

type limitedWriter struct {
	text  strings.Builder
	limit int
}

func (w *limitedWriter) Write(p []byte) (int, error) {
	if w.text.Len()+len(p) > w.limit {
		return 0, errTooLong
	}
	return w.text.Write(p)
}
