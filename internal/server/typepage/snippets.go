package typepage

import (
	"strings"
	"text/template"
)

var snippetTemplates = template.Must(template.ParseFS(files, "templates/snippets/*.tmpl"))

// Snippet is a function that verifies signatures.
type Snippet struct{ ID, Language, Code string }

// Snippets returns verification code for a signature scheme: v1, v1a or purple-wolf.
func Snippets(scheme string) ([]Snippet, error) {
	out := []Snippet{{ID: "node", Language: "Node.js"}, {ID: "python", Language: "Python"}, {ID: "go", Language: "Go"}}
	for i := range out {
		var code strings.Builder
		if err := snippetTemplates.ExecuteTemplate(&code, out[i].ID+".tmpl", scheme); err != nil {
			return nil, err
		}
		out[i].Code = code.String()
	}
	return out, nil
}
