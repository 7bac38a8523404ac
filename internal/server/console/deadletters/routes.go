// Package deadletters lists, replays and discards deliveries that have no retries left.
package deadletters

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
	s.Get("/dead-letters", list)
	s.Post("/dead-letters", operation.BulkReplayDeadLetters, change)
}
