// Package overview shows the first page: the verdict, the endpoints that need attention, counts and a chart.
// Until the first delivery, it has a guide.
package overview

import (
	"embed"

	"github.com/surehook/surehook/internal/server/console/kit/session"
)

//go:embed templates
var templates embed.FS

// Register adds the pages to a site.
func Register(s *session.Site, streams *Streams) {
	s.Pages.Add(templates)
	s.Get("/{$}", show)
	s.Get("/live", streams.stream)
	s.Get("/trouble", showTrouble)
	s.Get("/chart", showChart)
	if !s.Portal() {
		s.Get("/status", showVerdict)
		s.Get("/guide", refreshGuide)
	}
}
