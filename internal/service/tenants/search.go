package tenants

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

const (
	// tenantScanLimit is how many tenants one request examines.
	tenantScanLimit = 20_000
	// maxStorePage is the largest page that every store returns in full.
	maxStorePage = 1000
)

// tenantSearch is a search text in folded form. Tenants are matched here and not in SQL,
// because SQLite and PostgreSQL fold non-ASCII letters differently.
type tenantSearch string

func newTenantSearch(text string) tenantSearch {
	return tenantSearch(foldName(strings.TrimSpace(text)))
}

func foldName(name string) string { return norm.NFC.String(cases.Fold().String(name)) }

func (s tenantSearch) matches(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return strings.Contains(foldName(name), string(s)) })
}

// ListTenantsRequest is the input of ListTenants.
type ListTenantsRequest struct {
	paging.Listing
	Search string `query:"search" maxLength:"200" doc:"Text to find in the ID, uid or name, in any letter case. A request examines up to 20,000 tenants, so a short or empty page can have a next cursor."`
}

// ListTenants lists registered tenants, newest first.
func (s *Service) ListTenants(ctx context.Context, c *access.Principal, in ListTenantsRequest) (*paging.List[TenantView], error) {
	p, err := s.gate.BeginList(c, operation.ListTenants, &in, "tenants")
	if err != nil {
		return nil, err
	}
	var rows []*surehook.Tenant
	var resume int64
	if search := newTenantSearch(in.Search); search == "" {
		rows, err = s.store.ListTenants(ctx, c.Partner(), p)
	} else {
		rows, resume, err = s.searchTenants(ctx, c.Partner(), search, p)
	}
	if err != nil {
		return nil, err
	}
	out := paging.NewList("tenants", p, rows, func(t *surehook.Tenant) int64 { return t.Key },
		func(t *surehook.Tenant) (TenantView, bool) { return viewTenant(t), true })
	return out.ResumeAt("tenants", resume), nil
}

func (s *Service) searchTenants(ctx context.Context, partner string, search tenantSearch, page surehook.Page) ([]*surehook.Tenant, int64, error) {
	return paging.SearchInSteps(page, tenantScanLimit, func(p surehook.Page, n int) ([]*surehook.Tenant, int64, error) {
		var found []*surehook.Tenant
		next := p.Cursor
		for ; n > 0; n -= maxStorePage {
			size := min(n, maxStorePage)
			rows, err := s.store.ListTenants(ctx, partner, surehook.Page{Cursor: next, Limit: size})
			if err != nil {
				return nil, 0, fmt.Errorf("searching tenants: %w", err)
			}
			for _, t := range rows {
				next = t.Key
				if search.matches(t.ID, t.UID, t.Name) {
					found = append(found, t)
				}
				if len(found) == p.Limit {
					return found, next, nil
				}
			}
			if len(rows) < size {
				return found, 0, nil
			}
		}
		return found, next, nil
	})
}

// UnregisteredTenantsRequest is the input of ListUnregisteredTenants.
type UnregisteredTenantsRequest struct {
	Search string `query:"search" maxLength:"200"`
	After  string `query:"after" maxLength:"256"` // Next of the previous page
	Limit  int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
}

// ListUnregisteredTenants lists the IDs of tenants that have an endpoint but no record, in
// ascending order. A short or empty page can have a next one.
func (s *Service) ListUnregisteredTenants(ctx context.Context, c *access.Principal, in UnregisteredTenantsRequest) (*paging.List[string], error) {
	if err := s.gate.Begin(c, operation.ListUnregisteredTenants, &in); err != nil {
		return nil, err
	}
	out := &paging.List[string]{}
	search := newTenantSearch(in.Search)
	out.Next = in.After
	err := storage.ScanPage(in.Limit, tenantScanLimit, func(n int) (bool, error) {
		ids, next, err := s.store.UnregisteredTenants(ctx, out.Next, n)
		if err != nil {
			return false, fmt.Errorf("listing unregistered tenants: %w", err)
		}
		for _, id := range ids {
			if !search.matches(id) {
				continue
			}
			if len(out.Items) == in.Limit {
				out.Next = out.Items[in.Limit-1]
				return true, nil
			}
			out.Items = append(out.Items, id)
		}
		out.Next = next
		return next == "", nil
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// TenantLabelsRequest is the input of GetTenantLabels.
type TenantLabelsRequest struct {
	IDs []string `json:"ids" maxItems:"1000"`
}

// TenantLabel is a tenant's name, or its uid if it has no name.
type TenantLabel struct {
	ID    string `json:"id"`
	Label string `json:"label"`
}

// GetTenantLabels reads the labels of some tenants at once. It leaves out tenants that
// have none, and tenants that the caller may not see.
func (s *Service) GetTenantLabels(ctx context.Context, c *access.Principal, in TenantLabelsRequest) (*paging.List[TenantLabel], error) {
	if err := s.gate.Begin(c, operation.GetTenantLabels, &in); err != nil {
		return nil, err
	}
	out := &paging.List[TenantLabel]{}
	tenants, err := s.store.TenantsWithIDs(ctx, in.IDs)
	if err != nil {
		return nil, fmt.Errorf("reading tenants' names: %w", err)
	}
	for _, t := range tenants {
		label := cmp.Or(strings.TrimSpace(t.Name), t.UID)
		if label != "" && c.Sees(t.ID) {
			out.Items = append(out.Items, TenantLabel{ID: t.ID, Label: label})
		}
	}
	return out, nil
}
