package display

import (
	"slices"

	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/paging"
)

// maxMenuEndpoints is the length of the longest menu of endpoints.
const maxMenuEndpoints = 100

// EndpointChoice is an entry in the template "endpoint-filter".
type EndpointChoice struct{ ID, Label string }

// EndpointMenu returns the choices of a list's filter by endpoint, including the chosen ID.
// It returns none if the user must type an ID instead: outside a tenant's session, with too
// many endpoints, or if they cannot be listed, which must not hide the list itself.
func EndpointMenu(v *session.Visit, chosen string) []EndpointChoice {
	if v.Key.Tenant == "" {
		return nil
	}
	list, err := ListEndpoints(v, endpoints.ListWebhooksRequest{Listing: paging.Listing{Limit: maxMenuEndpoints}})
	if err != nil || list.Next != "" {
		return nil
	}
	uses := map[string]int{}
	for _, e := range list.Items {
		uses[e.menuLabel()]++
	}
	var menu []EndpointChoice
	for _, e := range list.Items {
		label := e.menuLabel()
		if uses[label] > 1 {
			label += ", " + e.ID
		}
		menu = append(menu, EndpointChoice{ID: e.ID, Label: label})
	}
	listed := slices.ContainsFunc(menu, func(c EndpointChoice) bool { return c.ID == chosen })
	if chosen != "" && !listed { // a sentinel, or a deleted endpoint
		menu = append(menu, EndpointChoice{ID: chosen, Label: chosen})
	}
	return menu
}

func (e Endpoint) menuLabel() string {
	label := e.Host() + e.Path()
	if e.Description != "" {
		label += " (" + e.Description + ")"
	}
	return label
}
