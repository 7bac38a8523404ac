// Package events lists events, shows one event's data and deliveries, and cancels deliveries.
package events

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
	s.Get("/events", list)
	s.Get("/events/{id}", show)
	s.Get("/events/{id}/data", eventData)
	s.Post("/events/{id}/replay", operation.ReplayDelivery, replayEvent)
	s.Post("/events/{id}/cancel", operation.UpdateWebhook, cancelEvent)
	s.Form(cancelPath, operation.CancelDeliveries, previewCancellation)
	s.Post(cancelPath, operation.CancelDeliveries, cancelDeliveries)
}
