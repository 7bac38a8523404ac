package session

import (
	"slices"

	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/paging"
	"github.com/surehook/surehook/internal/service/tenants"
)

// usedSections reports which optional sections the menu links to: those with content. A
// section that cannot be listed counts as used, so that its own page can report the error.
func (v *Visit) usedSections() map[string]bool {
	first := paging.Listing{Limit: 1}
	used := map[string]bool{"replays": true, "event-types": true}
	inUse, err := Call(v, v.Service.Status.GetInUse, apitypes.NoInput{})
	used["sentinels"] = err != nil || inUse.Sentinels
	used["sessions"] = err != nil || inUse.Sessions
	switch {
	case v.Portal():
		used["replays"] = hasItems(Call(v, v.Service.History.ListReplays, history.ListReplaysRequest{Listing: first}))
		types, err := Call(v, v.Service.EventTypes.ListEventTypes, apitypes.NoInput{})
		used["event-types"] = err != nil || len(types.Items) > 0
	case v.Platform():
		used["partners"] = hasItems(Call(v, v.Service.Tenants.ListPartners, first))
		sources, err := Call(v, v.Service.Sources.ListSources, apitypes.NoInput{})
		used["sources"] = err != nil || len(sources.Items) > 0
		custom, err := Call(v, v.Service.Profiles.ListProfiles, apitypes.NoInput{})
		used["profiles"] = err != nil || len(custom.Items) > 0
	}
	return used
}

func hasItems[T any](l paging.List[T], err error) bool { return err != nil || len(l.Items) > 0 }

// tenantLabels reads the labels for a page in one lookup. If that fails, the page shows IDs.
func (v *Visit) tenantLabels(page any) map[string]string {
	ids := []string{v.Key.Tenant}
	if p, ok := page.(tenantLister); ok && v.Key.Tenant == "" {
		ids = p.TenantIDs()
	}
	slices.Sort(ids)
	ids = slices.DeleteFunc(slices.Compact(ids), func(id string) bool { return id == "" })
	if len(ids) == 0 {
		return nil
	}
	found, err := Call(v, v.Service.Tenants.GetTenantLabels, tenants.TenantLabelsRequest{IDs: ids})
	if err != nil {
		return nil
	}
	labels := map[string]string{}
	for _, t := range found.Items {
		labels[t.ID] = t.Label
	}
	return labels
}

// tenantLister is a page that mentions tenants, whose labels are then looked up.
type tenantLister interface{ TenantIDs() []string }
