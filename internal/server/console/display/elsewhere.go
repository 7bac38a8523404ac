package display

import (
	"net/url"
	"slices"

	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service"
)

const elsewhereRows = 10

// Elsewhere is the result of repeating a search that found nothing in one tenant,
// among all events that the visitor may see.
type Elsewhere struct {
	Tenant string // as the visitor named it
	Text   string
	Events []Event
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

// SearchElsewhere repeats an empty search without its tenant, to find an event that was published
// with a wrong tenant or with none. It returns nil if there is nothing to offer.
func SearchElsewhere(v *session.Visit, in service.ListEventsRequest) (*Elsewhere, error) {
	if v.Portal() || v.Key.Tenant != "" {
		return nil, nil
	}
	found := &Elsewhere{Tenant: in.TenantID, Text: in.Search}
	in.TenantID = ""
	in.Listing = service.Listing{Limit: elsewhereRows}
	inData, err := ListEvents(v, in)
	if err != nil {
		return nil, err
	}
	found.Events, _, err = FindEvents(v, in.Search, "")
	if err != nil {
		return nil, err
	}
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
