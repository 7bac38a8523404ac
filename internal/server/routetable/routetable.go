// Package routetable provides an http.ServeMux that can list its routes, so that tests
// can cover all of them.
package routetable

import (
	"net/http"
	"slices"
)

// Mux is an http.ServeMux that remembers its patterns. The zero value is ready to use.
type Mux struct {
	mux      http.ServeMux
	patterns []string
}

// HandleFunc registers a handler. It must not be called while the Mux serves requests.
func (m *Mux) HandleFunc(pattern string, handler http.HandlerFunc) {
	m.mux.Handle(pattern, handler)
	m.patterns = append(m.patterns, pattern)
}

func (m *Mux) ServeHTTP(w http.ResponseWriter, r *http.Request) { m.mux.ServeHTTP(w, r) }

// Patterns returns the registered patterns.
func (m *Mux) Patterns() []string { return slices.Clone(m.patterns) }
