// Package tenants lists and edits tenants, and opens their portals.
package tenants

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
	s.Get("/tenants", list)
	s.Get("/tenants/{id}", show)
	s.Post("/tenants", operation.PutTenant, addTenant)
	s.Post("/tenants/{id}", operation.PutTenant, editTenant)
	s.Post("/tenants/{id}/delete", operation.PutTenant, func(v *session.Visit) error {
		return tables.Remove(v, v.Service.Tenants.DeleteTenant, showPathTenant, "/tenants?done=deleted")
	})
	s.Post("/tenants/{id}/offboard", operation.PutTenant, offboardTenant)
	s.Post("/tenants/{id}/erase", operation.Erase, eraseTenant)
	s.Post("/tenants/{id}/portal", operation.CreatePortalLink, portalLink)
}
