// Package keys lists, creates and revokes API keys.
package keys

import (
	"embed"

	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/service/operation"
)

//go:embed templates
var templates embed.FS

// Register adds the pages to a site.
func Register(s *session.Site) {
	s.Pages.Add(templates)
	s.Get("/keys", list)
	s.Post("/keys", operation.PutTenant, create)
	s.Post("/keys/{id}/revoke", operation.PutTenant, func(v *session.Visit) error {
		return tables.Remove(v, v.Service.Keys.RevokeKey, render, "/keys?done=key")
	})
}
