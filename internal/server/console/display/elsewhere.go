package display

import (
	"net/url"
	"slices"

	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/paging"
)

const elsewhereRows = 10

// Elsewhere is the result of repeating a search that found nothing in one tenant,
// among all events that the visitor may see.
type Elsewhere struct {
	Tenant string // as the visitor named it
	Text   string
	Events []Event

	Searched bool // in the data of the newest events, and not only by ID
}

// Link returns the path of the search in the list of events.
func (e Elsewhere) Link() string { return "/events?" + url.Values{"search": {e.Text}}.Encode() }

// TenantIDs lists the tenants of the events. e may be nil.
func (e *Elsewhere) TenantIDs() []string {
	if e == nil {
		return nil
	}
	return EventTenants(e.Events)
}

// FindElsewhere follows an empty search in a tenant, because the event may have been published
// with a wrong tenant or with none. It looks up only IDs, so its cost does not depend on
// other tenants' events. It returns nil if the visitor sees no other tenant.
func FindElsewhere(v *session.Visit, tenant, text string) (*Elsewhere, error) {
	if v.Portal() || v.Key.Tenant != "" {
		return nil, nil
	}
	events, _, err := FindEvents(v, text, "")
	if err != nil {
		return nil, err
	}
	return &Elsewhere{Tenant: tenant, Text: text, Events: events}, nil
}

// SearchElsewhere is FindElsewhere that also searches the events' data. It returns nil if there is nothing to offer.
func SearchElsewhere(v *session.Visit, tenant, text string) (*Elsewhere, error) {
	found, err := FindElsewhere(v, tenant, text)
	if found == nil {
		return nil, err
	}
	inData, err := ListEvents(v, history.ListEventsRequest{Listing: paging.Listing{Limit: elsewhereRows}, Search: text})
	if err != nil {
		return nil, err
	}
	found.Searched = true
	for _, e := range inData.Items {
		if !slices.ContainsFunc(found.Events, func(listed Event) bool { return listed.Reference() == e.Reference() }) {
			found.Events = append(found.Events, e)
		}
	}
	if len(found.Events) == 0 && inData.Next == "" {
		return nil, nil
	}
	return found, nil
}
