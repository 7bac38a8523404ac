// Package reference serves the API reference: Swagger UI with a searchable list of
// operations, and the error codes. Every asset is embedded, and every link is relative
// so that the page works under a path prefix.
package reference

import (
	"bytes"
	"cmp"
	_ "embed" // for the template
	"html/template"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/danielgtaylor/huma/v2"
)

const policy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// Code explains an error code. Meaning and Action mark code with backquotes.
type Code struct {
	Name            string
	Status          int // 0 for a delivery error
	Meaning, Action string
}

// Page is the content of /docs.
type Page struct {
	Spec                        *huma.OpenAPI
	Version                     string // of the server
	RequestCodes, DeliveryCodes []Code
}

//go:embed page.html
var pageHTML string

var pageTemplate = template.Must(template.New("page").Funcs(template.FuncMap{
	"split": strings.Split,
	"odd":   func(i int) bool { return i%2 == 1 },
}).Parse(pageHTML))

// Handler renders the page only once, because that is slow and anyone may request it.
func (p Page) Handler() http.HandlerFunc {
	page := sync.OnceValues(func() ([]byte, error) {
		var rendered bytes.Buffer
		err := pageTemplate.Execute(&rendered, p)
		return rendered.Bytes(), err
	})
	return func(w http.ResponseWriter, _ *http.Request) {
		body, err := page()
		if err != nil {
			http.Error(w, "cannot render the API reference", http.StatusInternalServerError)
			return
		}
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.Header().Set("Content-Security-Policy", policy)
		_, _ = w.Write(body) // the client may have disconnected
	}
}

// RecordOrder returns a hook that numbers operations as they are registered. The page
// lists them in that order.
func RecordOrder() huma.AddOpFunc {
	count := 0
	return func(_ *huma.OpenAPI, o *huma.Operation) {
		if o.Metadata == nil {
			o.Metadata = map[string]any{}
		}
		count++
		o.Metadata["order"] = count
	}
}

// Operations returns the operations that have a tag.
func (p Page) Operations(tag string) []*huma.Operation {
	var out []*huma.Operation
	for _, item := range p.Spec.Paths {
		for _, o := range []*huma.Operation{item.Get, item.Post, item.Put, item.Patch, item.Delete} {
			if o != nil && slices.Contains(o.Tags, tag) {
				out = append(out, o)
			}
		}
	}
	slices.SortFunc(out, func(a, b *huma.Operation) int {
		return cmp.Compare(a.Metadata["order"].(int), b.Metadata["order"].(int))
	})
	return out
}
