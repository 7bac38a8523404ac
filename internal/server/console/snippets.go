package console

import (
	"strings"
	"text/template"
)

var snippetTemplates = template.Must(template.ParseFS(files, "templates/snippets/*.tmpl"))

// snippet is a function that verifies an endpoint's signatures.
type snippet struct{ ID, Language, Code string }

// Scheme returns the signature scheme: v1, v1a or purple-wolf.
func (e endpoint) Scheme() string {
	if e.Profile == "purple-wolf" {
		return e.Profile
	}
	return e.Signature
}

// Snippets returns verification code for the endpoint's scheme.
func (e endpoint) Snippets() ([]snippet, error) {
	out := []snippet{{ID: "node", Language: "Node.js"}, {ID: "python", Language: "Python"}, {ID: "go", Language: "Go"}}
	for i := range out {
		var code strings.Builder
		if err := snippetTemplates.ExecuteTemplate(&code, out[i].ID+".tmpl", e.Scheme()); err != nil {
			return nil, err
		}
		out[i].Code = code.String()
	}
	return out, nil
}
