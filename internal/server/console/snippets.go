package console

import "github.com/surehook/surehook/internal/server/typepage"

// Scheme returns the signature scheme: v1, v1a or purple-wolf.
func (e endpoint) Scheme() string {
	if e.Profile == "purple-wolf" {
		return e.Profile
	}
	return e.Signature
}

// Snippets returns verification code for the endpoint's scheme.
func (e endpoint) Snippets() ([]typepage.Snippet, error) { return typepage.Snippets(e.Scheme()) }
