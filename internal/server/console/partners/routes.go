// Package partners lists, edits and suspends partners.
package partners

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
	s.Get("/partners", list)
	s.Post("/partners", operation.PutTenant, add)
	s.Post("/partners/{id}", operation.PutTenant, update)
	s.Post("/partners/{id}/delete", operation.PutTenant, func(v *session.Visit) error {
		return tables.Remove(v, v.Service.Tenants.DeletePartner, showList, "/partners?done=deleted")
	})
}
