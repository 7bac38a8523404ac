// Package typepage renders the documentation of event types: the list of types and the
// page of each one. The public catalog, the portal and the console put the results into
// their own layouts. The package reads no store, and shows every type that it is given.
//
// Text from users is always escaped, and its hidden characters are made visible. A page
// keeps to a size limit by linking to further pages.
package typepage

import (
	"embed"
	"encoding/json"
	"html/template"
	"strings"
	"sync"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/eventtypes"
)

//go:embed templates
var files embed.FS

// StyleSheet styles the rendered HTML. It uses the color variables of the page around it.
//
//go:embed typepage.css
var StyleSheet []byte

// pageBytes is the size to which a page is filled. With a layout around it, it stays
// within the console's 100 KiB.
const pageBytes = 80 << 10

var errNoSuchPage = surehook.Errorf(surehook.NotFound, "This page does not exist. The event type may have changed.")

// Type is an event type as its documentation shows it.
type Type struct {
	Name        string
	Description string // Markdown
	Group       string
	Tags        []string
	Deprecated  bool
	Schema      json.RawMessage
	Example     json.RawMessage
	Examples    map[string]json.RawMessage
	Badges      []string // further labels, such as "validated" in the console
}

// TypeOf converts an entry of the catalog.
func TypeOf(v eventtypes.EventTypeView) Type {
	t := Type{Name: v.Name, Description: v.Text(), Tags: v.Tags, Schema: v.Schema, Example: v.Example, Examples: v.Examples}
	if v.Group != nil {
		t.Group = *v.Group
	}
	if v.Deprecated != nil {
		t.Deprecated = *v.Deprecated
	}
	return t
}

var templates = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("").Funcs(template.FuncMap{"plural": plural, "breakable": breakable}).ParseFS(files, "templates/*.html"))
})

var afterSeparators = strings.NewReplacer(".", ".<wbr>", "_", "_<wbr>")

// breakable escapes a name, and lets a narrow column wrap it between its words.
func breakable(name string) template.HTML {
	return trusted(afterSeparators.Replace(template.HTMLEscapeString(name)))
}

func render(name string, data any) (template.HTML, error) {
	var out strings.Builder
	if err := templates().ExecuteTemplate(&out, name, data); err != nil {
		return "", err
	}
	return trusted(out.String()), nil
}
