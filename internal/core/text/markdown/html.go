package markdown

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/JohannesKaufmann/dom"
	"github.com/JohannesKaufmann/html-to-markdown/v2/converter"
	"github.com/JohannesKaufmann/html-to-markdown/v2/plugin/base"
	"github.com/JohannesKaufmann/html-to-markdown/v2/plugin/commonmark"
	"github.com/JohannesKaufmann/html-to-markdown/v2/plugin/strikethrough"
	"github.com/JohannesKaufmann/html-to-markdown/v2/plugin/table"
	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	goldmarkhtml "github.com/yuin/goldmark/renderer/html"
	"golang.org/x/net/html"
	"golang.org/x/net/html/atom"
)

// The converter has no limits. It copies a text once for each level, and pads every row of a table.
const (
	maxSource     = 256 << 10 // bytes
	maxNesting    = 64
	maxPaddedSize = 2_000_000 // rows times cells
)

// withHTML passes HTML through. Its output is only for the converter, and never for a page.
var withHTML = goldmark.New(
	goldmark.WithExtensions(extension.Strikethrough, extension.NewTable(extension.WithTableCellAlignMethod(extension.TableCellAlignAttribute))),
	goldmark.WithRendererOptions(goldmarkhtml.WithUnsafe()))

// FromHTML rewrites Markdown that has HTML in it as Markdown alone. It renders the whole text
// first, because the converter would take its Markdown for plain text. A text without HTML, or
// past the limits, is returned unchanged. The result is not sanitized.
func FromHTML(description string) string {
	if len(description) > maxSource || !tagSyntax.MatchString(description) {
		return description
	}
	source := []byte(description)
	found := false
	rendered, ok := Render(withHTML, source, func(doc ast.Node) { found = findHTML(doc, source) })
	if !ok || !found {
		return description
	}
	doc, err := html.Parse(strings.NewReader(escapePlaceholders(rendered)))
	if err != nil || nesting(doc) > maxNesting || paddedSize(doc) > maxPaddedSize {
		return description
	}
	flattenCells(doc, false)
	markExponents(doc)
	converted, err := converter.NewConverter(converter.WithPlugins(
		base.NewBasePlugin(),
		commonmark.NewCommonmarkPlugin(commonmark.WithListEndComment(false)),
		strikethrough.NewStrikethroughPlugin(),
		table.NewTablePlugin(table.WithHeaderPromotion(true), table.WithPresentationTables(true), table.WithCellPaddingBehavior(table.CellPaddingBehaviorMinimal)),
	)).ConvertNode(doc)
	if err != nil || len(converted) > maxOutput(source) {
		return description
	}
	return string(converted)
}

var (
	// tagSyntax matches the start of a comment, or of a tag with its slash and name.
	tagSyntax = regexp.MustCompile(`<!--|<(/?)([a-zA-Z][a-zA-Z0-9-]*)`)

	// standalone elements need no end tag.
	standalone = strings.Fields("br hr img li p wbr")
	paired     = strings.Fields(`a abbr article aside b big blockquote body caption center cite code col colgroup dd del details div dl dt em
		figure font h1 h2 h3 h4 h5 h6 html i ins kbd mark ol pre s samp script section small span strike strong style sub summary sup
		table tbody td tfoot th thead tr tt u ul var`)
	tableParts = strings.Fields("col colgroup tbody td tfoot th thead tr")
)

// elementsOf returns the common HTML elements that a text can use. Any other tag is a placeholder, as
// in List<Order>, and so is one that the text never closes, as in <table>.csv.
func elementsOf(text string) map[string]bool {
	elements := map[string]bool{"": true} // a comment
	for _, name := range standalone {
		elements[name] = true
	}
	for _, tag := range tagSyntax.FindAllStringSubmatch(text, -1) {
		if name := strings.ToLower(tag[2]); tag[1] == "/" && slices.Contains(paired, name) {
			elements[name] = true
		}
	}
	for _, name := range tableParts { // their end tags are optional
		elements[name] = elements["table"]
	}
	return elements
}

// findHTML reports whether a document has HTML outside its code. It also turns the indented lines
// inside an element into HTML, which Markdown takes for code if they follow a blank line.
func findHTML(doc ast.Node, source []byte) (found bool) {
	elements := elementsOf(string(source))
	open := 0
	var indented []ast.Node
	Walk(doc, func(n ast.Node) {
		var raw []byte
		switch n := n.(type) {
		case *ast.RawHTML:
			raw = n.Segments.Value(source)
		case *ast.HTMLBlock:
			raw = n.Lines().Value(source)
			if n.HasClosure() {
				raw = append(raw, n.ClosureLine.Value(source)...)
			}
		case *ast.CodeBlock:
			if open > 0 {
				raw = n.Lines().Value(source)
				indented = append(indented, n)
			}
		}
		for _, tag := range tagSyntax.FindAllStringSubmatch(string(raw), -1) {
			name := strings.ToLower(tag[2])
			found = found || elements[name]
			switch {
			case !elements[name], !slices.Contains(paired, name), slices.Contains(tableParts, name):
			case tag[1] == "/":
				open--
			default:
				open++
			}
		}
	})
	for _, code := range indented {
		block := ast.NewHTMLBlock(ast.HTMLBlockType6)
		block.SetLines(code.Lines())
		code.Parent().ReplaceChild(code.Parent(), code, block)
	}
	return found
}

func escapePlaceholders(rendered string) string {
	elements := elementsOf(rendered)
	return tagSyntax.ReplaceAllStringFunc(rendered, func(tag string) string {
		if elements[strings.ToLower(strings.TrimLeft(tag, "</!-"))] {
			return tag
		}
		return "&lt;" + tag[1:]
	})
}

func nesting(n *html.Node) (levels int) {
	for child := range n.ChildNodes() {
		levels = max(levels, 1+nesting(child))
	}
	return levels
}

// paddedSize is an upper bound of the cells that the converter writes.
func paddedSize(doc *html.Node) float64 {
	var rows, cells float64
	for n := range doc.Descendants() {
		span := func(attribute string) float64 {
			count, _ := strconv.Atoi(dom.GetAttributeOr(n, attribute, ""))
			return float64(max(count, 1))
		}
		switch dom.NodeName(n) {
		case "tr":
			rows++
		case "td", "th":
			rows += span("rowspan") - 1
			cells += span("rowspan") * span("colspan")
		}
	}
	return rows * cells
}

// flattenCells puts each table cell on one line. A Markdown table can have no other cells, and
// the converter would run the table's text together.
func flattenCells(n *html.Node, inCell bool) {
	name := dom.NodeName(n)
	if inCell && (name == "br" || dom.NameIsBlockNode(name) || slices.Contains(tableParts, name)) {
		before := " "
		if name == "li" {
			before = " • "
		}
		n.Data, n.DataAtom = atom.Span.String(), atom.Span
		n.InsertBefore(&html.Node{Type: html.TextNode, Data: before}, n.FirstChild)
		n.AppendChild(&html.Node{Type: html.TextNode, Data: " "})
	}
	if inCell && slices.Contains([]string{"code", "kbd", "samp", "tt", "var"}, name) { // the converter escapes bars only outside code
		for part := range n.Descendants() {
			if part.Type == html.TextNode {
				part.Data = strings.ReplaceAll(part.Data, "|", `\|`)
			}
		}
		return
	}
	for child := range n.ChildNodes() {
		flattenCells(child, inCell || name == "td" || name == "th")
	}
}

var exponent = regexp.MustCompile(`^[-−+]?\d`)

// markExponents writes a raised number with a caret. Markdown has no superscript, and 10³ would become 103.
func markExponents(doc *html.Node) {
	for n := range doc.Descendants() {
		if text := n.FirstChild; n.DataAtom == atom.Sup && text != nil && text.Type == html.TextNode && exponent.MatchString(text.Data) {
			text.Data = "^" + text.Data
		}
	}
}
