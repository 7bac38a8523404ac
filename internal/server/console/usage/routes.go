// Package usage ranks tenants by their usage, and shows a tenant's delivery report.
package usage

import (
	"embed"

	"github.com/surehook/surehook/internal/server/console/kit/session"
)

//go:embed templates
var templates embed.FS

// Register adds the ranking to the console.
func Register(s *session.Site) {
	s.Pages.Add(templates)
	s.Get("/usage", list)
}

// RegisterReport adds the delivery report to the portal.
func RegisterReport(s *session.Site) {
	s.Pages.Add(templates)
	s.Get("/report", report)
}
