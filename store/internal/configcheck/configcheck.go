// Package configcheck decides whether configuration changes affect an append that was
// matched before them.
package configcheck

import (
	"github.com/surehook/surehook/internal/core/storage"
)

// MaxChanges is the number of changes that a store reads for a check. An append that
// is this far behind is refused.
const MaxChanges = 1000

// Change is a change in one scope: a tenant's, a partner's, or else the platform's.
type Change struct {
	Version  int64
	Endpoint int64 // 0 if the tenant or partner itself changed
	Tenant   string
	Partner  string
}

// Strictest returns the strictest check that any item asks for.
func Strictest(items []storage.Append) storage.VersionCheck {
	check := storage.CheckNone
	for i := range items {
		check = min(check, items[i].Check)
	}
	return check
}

// Affects reports whether a change after version concerns any of the items.
func Affects(changes []Change, version int64, items []storage.Append) bool {
	if len(changes) >= MaxChanges {
		return true
	}
	tenants := make(map[string]bool)
	partners := make(map[string]bool)
	endpoints := make(map[int64]bool)
	for _, c := range changes {
		if c.Version <= version {
			continue
		}
		endpoints[c.Endpoint] = true
		switch {
		case c.Tenant != "":
			tenants[c.Tenant] = true
		case c.Partner != "":
			partners[c.Partner] = true
		default:
			return true // the platform sees every event
		}
	}
	for _, item := range items {
		if tenants[item.Event.Tenant] || partners[item.Event.Partner] {
			return true
		}
		for _, t := range item.Targets {
			if endpoints[t.EndpointKey] { // it may have left the event's scopes
				return true
			}
		}
	}
	return false
}
