package typepage

import (
	"fmt"
	"html"
	"html/template"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	tableast "github.com/yuin/goldmark/extension/ast"
	"github.com/yuin/goldmark/parser"
	"github.com/yuin/goldmark/renderer"
	"github.com/yuin/goldmark/text"
	"github.com/yuin/goldmark/util"

	md "github.com/surehook/surehook/internal/core/text/markdown"
	"github.com/surehook/surehook/internal/core/text/usertext"
)

const (
	summarySource = 1000 // characters that are parsed for a summary
	summaryLength = 160  // characters
)

// converter has no parsers for HTML, which therefore stays text.
var converter = goldmark.New(
	goldmark.WithParser(parser.NewParser(
		parser.WithBlockParsers(
			util.Prioritized(parser.NewSetextHeadingParser(), 100),
			util.Prioritized(parser.NewThematicBreakParser(), 200),
			util.Prioritized(parser.NewListParser(), 300),
			util.Prioritized(parser.NewListItemParser(), 400),
			util.Prioritized(parser.NewCodeBlockParser(), 500),
			util.Prioritized(parser.NewATXHeadingParser(), 600),
			util.Prioritized(parser.NewFencedCodeBlockParser(), 700),
			util.Prioritized(parser.NewBlockquoteParser(), 800),
			util.Prioritized(parser.NewParagraphParser(), 1000)),
		parser.WithInlineParsers(
			util.Prioritized(parser.NewCodeSpanParser(), 100),
			util.Prioritized(parser.NewLinkParser(), 200),
			util.Prioritized(parser.NewAutoLinkParser(), 300),
			util.Prioritized(parser.NewEmphasisParser(), 500)),
		parser.WithParagraphTransformers(parser.DefaultParagraphTransformers()...))),
	goldmark.WithExtensions(extension.Strikethrough, extension.Linkify,
		extension.NewTable(extension.WithTableCellAlignMethod(extension.TableCellAlignAttribute))), // the CSP forbids style attributes
	goldmark.WithRendererOptions(renderer.WithNodeRenderers(util.Prioritized(linkRenderer{}, 100))))

// markdown renders a description whose headings start at the given level. Markdown that would
// grow too much is shown as plain text.
func markdown(description string, headingLevel int) template.HTML {
	source := []byte(strings.TrimSpace(strings.ReplaceAll(description, "\r\n", "\n")))
	rendered, ok := md.Render(converter, source, func(doc ast.Node) { renumberHeadings(doc, headingLevel) })
	if !ok {
		return plainText(source)
	}
	return trusted(quotedAlert.ReplaceAllStringFunc(rendered, labelAlert))
}

// alertMarker starts a quotation that GitHub shows as a note or a warning.
const alertMarker = `\[!(?:NOTE|TIP|IMPORTANT|WARNING|CAUTION)\]`

var (
	quotedAlert  = regexp.MustCompile(`<blockquote>\n<p>` + alertMarker)
	leadingAlert = regexp.MustCompile(`^` + alertMarker + `\s*`)
)

// labelAlert replaces the marker in a match of quotedAlert with a label, such as "Note:".
func labelAlert(match string) string {
	tags, kind, _ := strings.Cut(strings.TrimSuffix(match, "]"), "[!")
	return tags + "<strong>" + kind[:1] + strings.ToLower(kind[1:]) + ":</strong>"
}

func plainText(source []byte) template.HTML {
	return trusted(`<p class="plain">` + html.EscapeString(string(source)) + `</p>`)
}

// trusted marks HTML whose text is escaped, and makes its hidden characters visible.
func trusted(markup string) template.HTML {
	return template.HTML(usertext.Reveal(markup)) //nolint:gosec // the callers escape all text
}

// renumberHeadings fits headings into the page's outline without skipping a level.
func renumberHeadings(doc ast.Node, top int) {
	const lowest = 6
	var open []int // the levels of the enclosing headings, as written
	md.Walk(doc, func(n ast.Node) {
		heading, ok := n.(*ast.Heading)
		if !ok {
			return
		}
		for len(open) > 0 && open[len(open)-1] >= heading.Level {
			open = open[:len(open)-1]
		}
		open = append(open, heading.Level)
		heading.Level = min(top+len(open)-1, lowest)
	})
}

// linkable admits absolute links only. A relative link was written for another site.
var linkable = regexp.MustCompile(`^(?i:https?://|mailto:)`)

// linkRenderer writes only the text of other links, and writes an image as a link to it.
type linkRenderer struct{}

func (linkRenderer) RegisterFuncs(r renderer.NodeRendererFuncRegisterer) {
	r.Register(ast.KindLink, renderLink)
	r.Register(ast.KindImage, renderLink)
	r.Register(ast.KindAutoLink, renderLink)
}

func renderLink(w util.BufWriter, source []byte, n ast.Node, entering bool) (ast.WalkStatus, error) {
	var target, label []byte
	switch link := n.(type) {
	case *ast.Link:
		target = link.Destination
	case *ast.Image:
		target = link.Destination
	case *ast.AutoLink:
		target = link.URL(source)
		label = link.Label(source)
		if link.AutoLinkType == ast.AutoLinkEmail {
			target = append([]byte("mailto:"), label...)
		}
	}
	if !n.HasChildren() && label == nil {
		label = target
	}
	open := ""
	end := ""
	if linkable.Match(target) && !insideLink(n) {
		open = `<a href="` + html.EscapeString(string(util.URLEscape(target, true))) + `" rel="noreferrer" target="_blank">`
		end = "</a>"
	}
	if !entering {
		_, err := w.WriteString(end)
		return ast.WalkContinue, err
	}
	_, err := fmt.Fprint(w, open, html.EscapeString(string(label)))
	return ast.WalkContinue, err
}

func insideLink(n ast.Node) bool {
	for n = n.Parent(); n != nil; n = n.Parent() {
		if n.Kind() == ast.KindLink || n.Kind() == ast.KindImage {
			return true
		}
	}
	return false
}

// Summary returns the start of a description's first paragraph as plain text.
func Summary(description string) string {
	source := []byte(shorten(description, summarySource))
	block := converter.Parser().Parse(text.NewReader(source)).FirstChild()
	if block == nil {
		return ""
	}
	for block.Kind() == ast.KindHeading && block.NextSibling() != nil {
		block = block.NextSibling()
	}
	var words []byte
	md.Walk(block, func(n ast.Node) {
		switch n := n.(type) {
		case *ast.Text:
			words = append(words, util.UnescapePunctuations(n.Value(source))...)
			if n.SoftLineBreak() || n.HardLineBreak() {
				words = append(words, ' ')
			}
		case *ast.AutoLink:
			words = append(words, n.Label(source)...)
		case *ast.ListItem, *tableast.TableCell:
			words = append(words, ' ')
		}
	})
	plain := leadingAlert.ReplaceAllString(strings.TrimSpace(html.UnescapeString(string(words))), "")
	short := shorten(plain, summaryLength)
	if space := strings.LastIndexByte(short, ' '); short != plain && space > len(short)/2 {
		return short[:space] + "…"
	}
	return short
}

// shorten cuts a text after a number of characters, and marks the cut.
func shorten(s string, characters int) string {
	end := 0
	for range characters {
		if end == len(s) {
			break
		}
		_, size := utf8.DecodeRuneInString(s[end:])
		end += size
	}
	if end == len(s) {
		return s
	}
	return s[:end] + "…"
}
