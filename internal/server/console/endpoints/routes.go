// Package endpoints lists endpoints, and shows one endpoint's attempts, settings and history.
package endpoints

import (
	"embed"

	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/operation"
)

// Templates has the parts that the endpoint form uses too.
//
//go:embed templates
var Templates embed.FS

// Register adds the pages to a site.
func Register(s *session.Site) {
	s.Pages.Add(Templates)
	s.Get("/endpoints", list)
	s.Get("/endpoints/{id}", show)
	s.Get("/endpoints/{id}/history", showHistory)
	s.Form("/endpoints/{id}/test", operation.TestWebhook, testForm)
	s.Post("/endpoints/{id}/test", operation.TestWebhook, testEndpoint)
	s.Post("/endpoints/{id}/secret", operation.RevealSecret, revealSecret)
	s.Post("/endpoints/{id}/rotate", operation.RotateSecret, rotate)
	s.Post("/endpoints/{id}/replace-secondary", operation.UpdateWebhook, replaceSecondary)
	s.Post("/endpoints/{id}/revoke-previous", operation.RevokePreviousSecret, revokePrevious)
	s.Post("/endpoints/{id}/pause", operation.UpdateWebhook, patchHandler(endpoints.WebhookPatch{Paused: new(true)}, "paused"))
	s.Post("/endpoints/{id}/resume", operation.UpdateWebhook, patchHandler(endpoints.WebhookPatch{Paused: new(false)}, "resumed"))
	s.Post("/endpoints/{id}/enable", operation.UpdateWebhook, patchHandler(endpoints.WebhookPatch{Enabled: new(true)}, "enabled"))
	s.Post("/endpoints/{id}/disable", operation.UpdateWebhook, patchHandler(endpoints.WebhookPatch{Enabled: new(false)}, "disabled"))
	s.Post("/endpoints/{id}/delete", operation.UpdateWebhook, remove)
}

func patchHandler(patch endpoints.WebhookPatch, note string) func(*session.Visit) error {
	return func(v *session.Visit) error { return display.PatchEndpoint(v, patch, note) }
}
