// Package endpointform is the form that creates and edits an endpoint.
package endpointform

import (
	"embed"

	"github.com/surehook/surehook/internal/server/console/endpoints"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/operation"
)

//go:embed templates
var templates embed.FS

// Register adds the pages to a site.
func Register(s *session.Site) {
	s.Pages.Add(templates, endpoints.Templates)
	s.Form("/endpoints/new", operation.CreateWebhook, showNew)
	s.Form("/endpoints/{id}/edit", operation.UpdateWebhook, edit)
	s.Post("/endpoints", operation.UpdateWebhook, create)
	s.Post("/endpoints/new", operation.UpdateWebhook, switchTarget)
	s.Post("/endpoints/{id}", operation.UpdateWebhook, save)
	s.Post("/destination-policies", operation.UpdateWebhook, showPolicies)
	s.Post("/check-url", operation.UpdateWebhook, checkURL)
}
