package typepage

import (
	"cmp"
	"html/template"
	"net/url"
	"slices"
	"strconv"

	"github.com/surehook/surehook/internal/core/schema/outline"
)

// rowLimits bounds the text of one row. A row that reaches a limit links to its own page.
type rowLimits struct {
	description int // characters
	enumBytes   int // of HTML
}

var (
	inTable   = rowLimits{description: 1500, enumBytes: 1 << 10}
	onOwnPage = rowLimits{description: 16_000, enumBytes: 24 << 10}
)

const (
	maxShownName = 200 // characters of a name, a type, a value or a pattern
	// rowMarkup is the size of the tags around a row or a nested table, in bytes.
	rowMarkup = 60
	// maxMisfits ends the search for a nested table that still fits in the page.
	maxMisfits = 16
	// maxFolds keeps nested tables wide enough to read on a phone.
	maxFolds = 5
)

// row is a field with its nested rows.
type row struct {
	Cells    renderedCells
	Nested   string // such as "12 fields"; empty if there are none
	Link     string // the field's own page
	Children []*row // empty if they are only on that page
	Repeats  string // the enclosing field that has the same fields

	name   string
	fields []outline.Field
	parent *row
	depth  int
}

// renderedCells is the name and type cells, and the content of the description cell.
type renderedCells struct{ Head, Details template.HTML }

func (c renderedCells) size() int { return len(c.Head) + len(c.Details) }

func (c cells) render() (out renderedCells, err error) {
	if out.Head, err = render("head", c); err != nil {
		return out, err
	}
	out.Details, err = render("details", c)
	return out, err
}

// cells is the input of the templates "head" and "details".
type cells struct {
	Name        string
	Prose       bool // Name is not a key of the JSON
	Type        string
	Format      string
	Required    bool
	Deprecated  bool
	Description template.HTML
	Enum        []string
	MoreValues  int
	Constraints []outline.Constraint
	Conditional bool
	Incomplete  bool
	FullText    string // a link, if the description or the values are cut
}

// fieldTable is the rows of one object.
type fieldTable struct {
	Rows           []*row
	First, Last    int // the numbers of the first and the last row
	Total          int
	Previous, Next string // links to the other rows
	Cut            bool   // some nested fields are only on their own pages
}

// tableBuilder fills a table up to a size.
type tableBuilder struct {
	doc   *outline.Document
	links links
	left  int // bytes of HTML
}

// table lists the fields of a value, starting at q.From. It lists at least one.
func (b *tableBuilder) table(name string, shape *outline.Shape, q Query) (*fieldTable, error) {
	root := &row{name: name, fields: b.doc.Fields(shape)}
	if q.From > 0 && q.From >= len(root.fields) {
		return nil, errNoSuchPage
	}
	t := &fieldTable{First: q.From + 1, Total: len(root.fields)}
	for _, f := range root.fields[q.From:] {
		r, err := b.row(f, root)
		if err != nil {
			return nil, err
		}
		if r.size() > b.left && len(t.Rows) > 0 {
			break
		}
		b.left -= r.size()
		t.Rows = append(t.Rows, r)
	}
	t.Last = q.From + len(t.Rows)
	if q.From > 0 {
		t.Previous = b.links.with(Query{At: q.At}) + "#fields"
	}
	if t.Last < t.Total {
		t.Next = b.links.with(Query{At: q.At, From: t.Last}) + "#fields"
	}
	var err error
	t.Cut, err = b.nest(t.Rows)
	return t, err
}

// nest adds nested rows level by level while they fit, and reports whether some did not.
// An object that occurs several times gets its later copies last.
func (b *tableBuilder) nest(rows []*row) (cut bool, err error) {
	queue := slices.Clone(rows)
	var copies []*row
	shown := map[outline.Identity]bool{}
	for misfits := 0; len(queue)+len(copies) > 0; {
		var r *row
		isCopy := len(queue) == 0
		if isCopy {
			r, copies = copies[0], copies[1:]
		} else {
			r, queue = queue[0], queue[1:]
		}
		switch {
		case len(r.fields) == 0 || r.Repeats != "":
			continue
		case misfits == maxMisfits || r.depth > maxFolds:
			cut = true
			continue
		case !isCopy && shown[outline.Identify(r.fields)]:
			copies = append(copies, r)
			continue
		}
		if err := b.addChildren(r); err != nil {
			return false, err
		}
		if len(r.Children) == 0 {
			misfits++
			cut = true
		}
		shown[outline.Identify(r.fields)] = true
		queue = append(queue, r.Children...)
	}
	return cut, nil
}

// addChildren adds all of a row's children, or none if they do not fit.
func (b *tableBuilder) addChildren(parent *row) error {
	var children []*row
	size := 0
	for _, f := range parent.fields {
		child, err := b.row(f, parent)
		if err != nil {
			return err
		}
		size += child.size()
		if size > b.left {
			return nil
		}
		children = append(children, child)
	}
	b.left -= size
	parent.Children = children
	return nil
}

func (r *row) size() int {
	size := r.Cells.size() + len("<tr><td></td></tr>")
	if r.Nested != "" {
		size += rowMarkup + len(r.Link) + len(r.Nested) + len(r.Repeats)
	}
	return size
}

func (b *tableBuilder) row(f outline.Field, parent *row) (*row, error) {
	shape := b.doc.Shape(f)
	r := &row{fields: b.doc.Fields(shape), parent: parent, depth: parent.depth + 1, Link: b.links.with(Query{At: f.Pointers()}) + "#fields"}
	c := b.cells(f, shape, inTable, r.Link)
	r.name = c.Name
	if len(r.fields) > 0 {
		r.Nested = countFields(r.fields)
		r.Repeats = r.sameAsAncestor()
	}
	var err error
	r.Cells, err = c.render()
	return r, err
}

func (r *row) sameAsAncestor() string {
	for ancestor := r.parent; ancestor != nil; ancestor = ancestor.parent {
		if outline.Identify(ancestor.fields) == outline.Identify(r.fields) {
			return ancestor.name
		}
	}
	return ""
}

func countFields(fields []outline.Field) string {
	if fields[0].Kind == outline.Option {
		return plural(len(fields), "option")
	}
	return plural(len(fields), "field")
}

func plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return strconv.Itoa(n) + " " + noun + "s"
}

func (b *tableBuilder) cells(f outline.Field, shape *outline.Shape, limits rowLimits, ownPage string) cells {
	element := b.doc.Element(shape)
	c := cells{Name: shorten(b.rowName(f, element), maxShownName), Prose: f.Kind != outline.Property,
		Type: shorten(b.doc.Type(shape), maxShownName), Format: shorten(element.Format, maxShownName),
		Required: f.Required, Deprecated: shape.Deprecated, Constraints: shape.Constraints(),
		Conditional: element.Conditional, Incomplete: shape.Incomplete || element.Incomplete}
	for i := range c.Constraints {
		c.Constraints[i].Value = shorten(c.Constraints[i].Value, maxShownName)
	}
	description := shape.Description
	if description == "" {
		description = element.Description
	}
	shown := shorten(description, limits.description)
	if shown != "" {
		c.Description = markdown(shown, 3)
	}
	size := 0
	for _, value := range element.Enum {
		value = shorten(value, maxShownName)
		size += len(template.HTMLEscapeString(value)) + len("<code></code> ")
		if size > limits.enumBytes {
			break
		}
		c.Enum = append(c.Enum, value)
	}
	c.MoreValues = len(element.Enum) - len(c.Enum)
	if c.MoreValues > 0 || shown != description {
		c.FullText = ownPage
	}
	return c
}

func (b *tableBuilder) rowName(f outline.Field, shape *outline.Shape) string {
	switch f.Kind {
	case outline.PatternKey:
		return "Keys that match " + f.Name
	case outline.OtherKey:
		return "Any other key"
	case outline.Position:
		return "Item " + f.Name
	case outline.Option:
		if name := cmp.Or(shape.Name(), b.doc.Distinction(f)); name != "" {
			return "Option " + f.Name + ": " + name
		}
		return "Option " + f.Name
	}
	if f.Name == "" {
		return `""`
	}
	return f.Name
}

// links builds the addresses of one page's views.
type links struct{ page url.URL }

func newLinks(address string) (links, error) {
	page, err := url.Parse(address)
	if err != nil {
		return links{}, err
	}
	return links{page: *page}, nil
}

func (l links) with(q Query) string {
	if l.page.RawQuery != "" && q.Encode() != "" {
		l.page.RawQuery += "&"
	}
	l.page.RawQuery += q.Encode()
	return l.page.String()
}
