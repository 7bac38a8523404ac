package manual

import (
	"bytes"
	_ "embed" // for the template and the stylesheet
	"html/template"
	"io/fs"
	"regexp"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/renderer/html"
	"github.com/yuin/goldmark/text"
)

//go:embed manual.css
var styles []byte

//go:embed page.html
var pageHTML string

// render converts a page to HTML. The Markdown is the project's own, so its HTML is kept.
func render(dir fs.FS, name string) ([]byte, error) {
	source, err := fs.ReadFile(dir, name)
	if err != nil {
		return nil, err
	}
	tables := extension.NewTable(extension.WithTableCellAlignMethod(extension.TableCellAlignAttribute)) // the CSP forbids style attributes
	converter := goldmark.New(goldmark.WithExtensions(tables), goldmark.WithRendererOptions(html.WithUnsafe()))
	doc := converter.Parser().Parse(text.NewReader(source))
	var title string
	for _, n := range descendants(doc) {
		switch n := n.(type) {
		case *ast.Heading:
			words := plainText(n, source)
			n.SetAttributeString("id", anchor(words))
			if n.Level == 1 {
				title = words
			}
		case *ast.Link:
			if !served(dir, string(n.Destination)) {
				unwrap(n)
			}
		case *ast.Image:
			n.Parent().RemoveChild(n.Parent(), n)
		}
	}
	var body, page bytes.Buffer
	if err := converter.Renderer().Render(&body, source, doc); err != nil {
		return nil, err
	}
	layout, err := template.New("page").Parse(pageHTML)
	if err != nil {
		return nil, err
	}
	err = layout.Execute(&page, map[string]any{"Title": title, "Body": template.HTML(body.String())}) //nolint:gosec // see above
	return page.Bytes(), err
}

// descendants lists the nodes under a node, so that the caller may change the tree.
func descendants(root ast.Node) []ast.Node {
	var all []ast.Node
	for child := root.FirstChild(); child != nil; child = child.NextSibling() {
		all = append(all, child)
		all = append(all, descendants(child)...)
	}
	return all
}

func plainText(root ast.Node, source []byte) string {
	var words []byte
	for _, n := range descendants(root) {
		if t, ok := n.(*ast.Text); ok {
			words = append(words, t.Value(source)...)
		}
	}
	return string(words)
}

var punctuation = regexp.MustCompile(`[^\w -]`)

// anchor returns a heading's ID as GitHub does, because the manual's links use those.
func anchor(heading string) string {
	return strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(heading), ""), " ", "-")
}

// served reports whether a link leads anywhere. The repository's other files are not embedded.
func served(dir fs.FS, target string) bool {
	name, _, _ := strings.Cut(target, "#")
	if name == "" || strings.Contains(name, ":") {
		return true
	}
	_, err := fs.Stat(dir, name)
	return err == nil
}

// unwrap replaces a link with its text.
func unwrap(link ast.Node) {
	parent := link.Parent()
	for link.HasChildren() {
		parent.InsertBefore(parent, link, link.FirstChild())
	}
	parent.RemoveChild(parent, link)
}
