// Package eventtypes shows and edits the catalog of event types.
package eventtypes

import (
	"embed"

	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/operation"
)

//go:embed templates
var templates embed.FS

// Register adds the pages to a site.
func Register(s *session.Site) {
	s.Pages.Add(templates)
	s.Get("/event-types", list)
	s.Get("/event-types/{name}", show)
	if s.Portal() {
		return
	}
	s.Post("/event-types", operation.PutEventType, saveType)
	s.Post("/event-types/{name}", operation.PutEventType, saveType)
	s.Post("/event-types/{name}/delete", operation.PutEventType, deleteType)
}
