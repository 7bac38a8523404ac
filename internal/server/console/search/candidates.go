package search

import (
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/paging"
	"github.com/surehook/surehook/internal/service/tenants"
)

// tenantCandidates is the tenants that the first words of a search may name.
type tenantCandidates struct {
	paging.List[tenants.TenantView]
	Name string // those words
	Text string // what to find in the tenants' events
}

// findCandidates takes as many of the first words as match a tenant.
func findCandidates(v *session.Visit, words []string) (tenantCandidates, error) {
	c := tenantCandidates{Name: words[0], Text: words[len(words)-1]}
	for n := 1; n < len(words) && n <= maxNameWords; n++ {
		name := strings.Join(words[:n], " ")
		found, err := searchTenants(v, name, maxCandidates)
		if err != nil {
			return c, err
		}
		if len(found.Items) == 0 {
			if n == 1 {
				c.Next = found.Next // the search may have stopped early
			}
			break
		}
		c.Name = name
		c.List = found
	}
	if len(c.Items) == 0 && c.Next == "" && v.Platform() {
		c.Items = []tenants.TenantView{{ID: c.Name}} // perhaps one that is not registered
	}
	return c, nil
}

// searched returns the tenants whose events to search: all if they are few, and otherwise those with exactly that name.
func (c tenantCandidates) searched() []tenants.TenantView {
	if len(c.Items) <= maxSearchTenants {
		return c.Items
	}
	exact := slices.DeleteFunc(slices.Clone(c.Items), func(t tenants.TenantView) bool {
		return !slices.ContainsFunc([]string{t.ID, t.UID, t.Name}, func(name string) bool { return strings.EqualFold(name, c.Name) })
	})
	return exact[:min(len(exact), maxSearchTenants)]
}
