// Package sources shows the status of sources and their refused messages, and retries an outbox table's refused rows.
package sources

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
	s.Get("/sources", list)
	s.Get("/sources/{name}", show)
	s.Post("/sources/{name}/retry", operation.ReprocessRefusals, retry)
}
