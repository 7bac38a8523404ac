package typepage

import (
	"bytes"
	"cmp"
	"encoding/json"
	"html/template"
	"maps"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/schema/outline"
	"github.com/surehook/surehook/internal/core/text/usertext"
	"github.com/surehook/surehook/internal/core/wire"
)

// The shares of a page, in bytes of HTML.
const (
	frameBytes     = 3 << 10 // headings, notes and links
	minFieldBytes  = 8 << 10 // even beside the longest description
	rawSchemaBytes = 4 << 10 // a larger schema is only offered as a download
	// exampleShare is the part of the free space that the example may take from the fields.
	exampleShare = 0.5
)

// Page is one event type's documentation.
type Page struct {
	Type    Type
	Sender  Sender
	Address string // the page's own URL, to which links add a Query
	Query   Query
}

// pageView is the input of the template "page".
type pageView struct {
	Type        Type
	Description template.HTML
	Envelope    Envelope
	Fields      *fieldsView // nil without a schema
	Example     exampleView
	Guide       template.HTML
}

type fieldsView struct {
	Table     *fieldTable
	Title     string        // of the schema
	Value     renderedCells // the cells of the value that has the fields
	Top       string        // a link to the top level, on the page of a nested field
	RawSchema template.HTML
	Download  string
}

type exampleView struct {
	Request   *surehook.SentRequest
	Target    string // in the request line
	Secret    string
	Signed    bool
	Body      template.HTML
	Complete  bool
	Generated bool // from the schema
	Missing   bool // there is no schema either
	Download  string
	Choices   []link
}

type link struct {
	Text, Address string
	Current       bool
}

// Render returns the page below its heading. A query for a view that does not exist gets
// an error with the code surehook.NotFound.
func (p Page) Render() (template.HTML, error) {
	links, err := newLinks(p.Address)
	if err != nil {
		return "", err
	}
	doc := outline.Parse(p.Type.Schema)
	view := pageView{Type: p.Type, Description: markdown(p.Type.Description, 2), Envelope: p.Sender.Body()}
	if view.Guide, err = p.Sender.Guide(); err != nil {
		return "", err
	}
	free := pageBytes - frameBytes - len(view.Description) - len(view.Guide) - labelBytes(p.Type)
	if view.Example, err = p.example(doc, links, max(int(float64(free)*exampleShare), minFieldBytes)); err != nil {
		return "", err
	}
	if view.Fields, err = p.fields(doc, links, free-len(view.Example.Body)); err != nil {
		return "", err
	}
	return render("page", view)
}

// labelBytes estimates the space for tags, and for the links to further examples.
func labelBytes(t Type) (size int) {
	for _, label := range slices.AppendSeq(slices.Clone(t.Tags), maps.Keys(t.Examples)) {
		size += rowMarkup + len(t.Name) + 2*len(label)
	}
	return size
}

// Download returns the JSON file that Query.Download selects.
func (p Page) Download() ([]byte, error) {
	if p.Query.Download == DownloadSchema && len(p.Type.Schema) > 0 {
		return visibleJSON(p.Type.Schema), nil
	}
	if p.Query.Download != DownloadBody {
		return nil, errNoSuchPage
	}
	view, err := p.request(outline.Parse(p.Type.Schema))
	if err != nil {
		return nil, err
	}
	return view.Request.Body, nil
}

// visibleJSON returns an equal value without white space or hidden characters.
func visibleJSON(data []byte) []byte {
	var compact bytes.Buffer
	if json.Compact(&compact, data) != nil {
		return data
	}
	return []byte(usertext.EscapeJSON(compact.String()))
}

// request builds the request of the selected example, without its HTML.
func (p Page) request(doc *outline.Document) (exampleView, error) {
	var view exampleView
	data := p.Type.Example
	if name := p.exampleName(); name != "" {
		data = p.Type.Examples[name]
		if data == nil {
			return view, errNoSuchPage
		}
	}
	if len(data) == 0 {
		data = doc.Sample(p.Type.Name)
		view.Missing = len(p.Type.Schema) == 0
		view.Generated = !view.Missing
	}
	var err error
	view.Request, view.Secret, err = p.Sender.ExampleRequest(p.Type.Name, visibleJSON(data))
	return view, err
}

// exampleName returns the name of the further example to show, or "" for the main one.
func (p Page) exampleName() string {
	if p.Query.Example != "" || len(p.Type.Example) > 0 || len(p.Type.Examples) == 0 {
		return p.Query.Example
	}
	return slices.Min(slices.Collect(maps.Keys(p.Type.Examples)))
}

func (p Page) example(doc *outline.Document, links links, limit int) (exampleView, error) {
	view, err := p.request(doc)
	if err != nil {
		return view, err
	}
	view.Target = target(view.Request)
	view.Signed = slices.ContainsFunc(p.Sender.layout(), func(h wire.Header) bool { return h.Signature != nil })
	view.Body, view.Complete = highlight(view.Request.Body, limit)
	view.Download = links.with(Query{Example: p.Query.Example, Download: DownloadBody})
	names := slices.Sorted(maps.Keys(p.Type.Examples))
	if len(p.Type.Example) > 0 {
		names = slices.Insert(names, 0, "")
	}
	if len(names) == 1 {
		return view, nil
	}
	selected := p.exampleName()
	for _, name := range names {
		view.Choices = append(view.Choices, link{Text: cmp.Or(name, "Main example"), Address: links.with(Query{Example: name}) + "#example", Current: name == selected})
	}
	return view, nil
}

func (p Page) fields(doc *outline.Document, links links, limit int) (*fieldsView, error) {
	if len(p.Type.Schema) == 0 {
		return nil, nil
	}
	view := &fieldsView{Download: links.with(Query{Download: DownloadSchema})}
	if raw, complete := highlight(p.Type.Schema, rawSchemaBytes); complete {
		view.RawSchema = raw
	}
	field := outline.Field{Name: p.Sender.Body().DataName()}
	shape := doc.Root()
	if len(p.Query.At) > 0 {
		nested, ok := doc.At(p.Query.At)
		if !ok {
			return nil, errNoSuchPage
		}
		field.Name = cmp.Or(nested.Name, field.Name)
		shape = doc.Shape(nested)
		view.Top = links.with(Query{}) + "#fields"
	}
	view.Title = shorten(shape.Title, maxShownName)
	builder := tableBuilder{doc: doc, links: links}
	value := builder.cells(field, shape, onOwnPage, view.Download)
	if view.Top == "" && shape.Description == p.Type.Description {
		value.Description = "" // imports often copy it to the type
	}
	var err error
	if view.Value, err = value.render(); err != nil {
		return nil, err
	}
	builder.left = max(limit-len(view.RawSchema)-view.Value.size(), minFieldBytes)
	view.Table, err = builder.table(value.Name, shape, p.Query)
	return view, err
}
