// Package system shows the status of the nodes and the database, and pauses the installation.
package system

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
	s.Get("/system", show)
	s.Post("/system/pause", operation.Pause, pause)
	s.Post("/system/resume", operation.Resume, resume)
}
