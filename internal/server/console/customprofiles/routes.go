// Package customprofiles shows the custom profiles, which only the API can change.
package customprofiles

import (
	"embed"

	"github.com/surehook/surehook/internal/server/console/kit/session"
)

//go:embed templates
var templates embed.FS

// Register adds the pages to a site.
func Register(s *session.Site) {
	s.Pages.Add(templates)
	s.Get("/profiles", list)
	s.Get("/profiles/{name}", show)
}
