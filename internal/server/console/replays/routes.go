// Package replays starts replays and shows their progress.
package replays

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
	s.Get("/replays", list)
	s.Get("/replays/{id}", func(v *session.Visit) error { return replayPart(v, "replay.html", "layout") })
	s.Get("/replays/{id}/progress", func(v *session.Visit) error { return replayPart(v, "replay.html", "progress") })
	s.Post("/replays/{id}/cancel", operation.CancelReplay, cancel)
	s.Post("/endpoints/{id}/replay", operation.Replay, start)
	s.Get("/endpoints/{id}/undelivered", undelivered)
	s.Post("/endpoints/{id}/undelivered", operation.Replay, sendUndelivered)
}
