// Package sentinels lists, pauses and removes sentinels.
package sentinels

import (
	"embed"
	"net/http"
	"strings"

	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/agents"
	"github.com/surehook/surehook/internal/service/operation"
)

//go:embed templates
var templates embed.FS

// Register adds the pages to a site.
func Register(s *session.Site) {
	s.Pages.Add(templates)
	s.Get("/sentinels", list)
	s.Get("/sentinels/{id}", func(v *session.Visit) error { return showSentinel(v, http.StatusOK, sentinelPage{}) })
	s.Post("/sentinels/{id}/pause", operation.UpdateSentinel, func(v *session.Visit) error {
		return patchSentinel(v, agents.SentinelPatch{Status: new("paused")}, "unwatched")
	})
	s.Post("/sentinels/{id}/resume", operation.UpdateSentinel, func(v *session.Visit) error {
		return patchSentinel(v, agents.SentinelPatch{Status: new("active")}, "watched")
	})
	s.Post("/sentinels/{id}/secret", operation.UpdateSentinel, func(v *session.Visit) error {
		return patchSentinel(v, agents.SentinelPatch{Secret: new(strings.TrimSpace(v.R.PostForm.Get("secret")))}, "secret")
	})
	s.Post("/sentinels/{id}/delete", operation.DeleteSentinel, deleteSentinel)
}
