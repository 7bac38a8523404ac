package display

import (
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/paging"
)

// DeadLetter is a delivery that has failed permanently.
type DeadLetter struct {
	history.DeadLetterView
	Endpoint *Endpoint // nil if the endpoint no longer exists
}

// EventLink returns the path of the event's page.
func (l DeadLetter) EventLink() string { return EventLink(l.EventID, l.TenantID) }

// ListDeadLetters reads dead letters, with their endpoints.
func ListDeadLetters(v *session.Visit, in history.ListDeadLettersRequest) (paging.List[DeadLetter], error) {
	found, err := session.Call(v, v.Service.History.ListDeadLetters, in)
	l := tables.MapItems(found, func(d history.DeadLetterView) DeadLetter { return DeadLetter{DeadLetterView: d} })
	ids := make([]string, len(l.Items))
	for i, x := range l.Items {
		ids[i] = x.WebhookID
	}
	names := EndpointsByID(v, ids...)
	for i := range l.Items {
		l.Items[i].Endpoint = names[l.Items[i].WebhookID]
	}
	return l, err
}

// DeadLetterTenants returns the tenant of each item.
func DeadLetterTenants(items []DeadLetter) []string {
	return tables.TenantIDs(items, func(item DeadLetter) string { return item.TenantID })
}
