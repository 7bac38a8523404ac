package modeltest

import (
	"net/http"
	"slices"
	"strings"
)

// foreignID is the ID of an object that does not exist for a principal.
type foreignID struct{ kind, id string }

// foreignIDs returns the tenants outside a principal's scope, and their endpoints.
func (w *world) foreignIDs(p *principal) (ids []foreignID) {
	for _, t := range w.tenants {
		if !p.seesTenant(t, t.partner) {
			ids = append(ids, foreignID{"tenant", t.id})
		}
	}
	for _, ep := range w.endpoints {
		// A former partner keeps the events of its time, with their webhook_ids.
		named := slices.ContainsFunc(w.events, func(ev *event) bool { return ev.only == ep && p.seesTenant(ev.tenant, ev.partner) })
		if !named && !p.seesTenant(ep.tenant, ep.tenant.partner) {
			ids = append(ids, foreignID{"endpoint", ep.id})
		}
	}
	return ids
}

// checkForeign fails if the API serves a path that names a foreign object, or if any response names one.
func (w *world) checkForeign(p *principal, path string, status int, text string) {
	route, _, _ := strings.Cut(path, "?")
	isAPI := slices.ContainsFunc(apiPrefixes, func(prefix string) bool { return strings.HasPrefix(route, prefix) })
	for _, foreign := range w.foreignIDs(p) {
		switch {
		case isAPI && strings.Contains(route, foreign.id):
			if status < http.StatusBadRequest {
				w.t.Errorf("%s got status %d for a foreign %s in %s, want a refusal", p.name, status, foreign.kind, path)
			}
		case strings.Contains(path, foreign.id): // an error or a link can repeat the request
		case foreign.kind == "tenant" && p.partner != "": // a former partner keeps the events and the usage of its time
		case strings.Contains(text, foreign.id):
			w.t.Errorf("%s sees the foreign %s %s in %s", p.name, foreign.kind, foreign.id, path)
		}
	}
}
