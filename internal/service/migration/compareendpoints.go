package migration

import (
	"cmp"
	"context"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/catalog"
	"github.com/surehook/surehook/internal/service/operation"
)

const comparedEndpointsPage = 2000

// ComparedEndpointsInput is the input of ComparedEndpoints.
type ComparedEndpointsInput struct {
	TenantID string `json:"tenant_id,omitempty" doc:"Only this tenant's endpoints."`
	Cursor   string `json:"cursor,omitempty" maxLength:"200" doc:"The next_cursor of the previous page."`
}

// ComparedEndpointList is the result of ComparedEndpoints.
type ComparedEndpointList struct {
	Items      []ComparedEndpoint `json:"items" doc:"Up to 2,000 endpoints, by ID."`
	NextCursor string             `json:"next_cursor,omitempty" doc:"Absent on the last page."`
}

// ComparedEndpoint is the part of an endpoint's readiness that needs no recorded request.
type ComparedEndpoint struct {
	WebhookID    string     `json:"webhook_id" doc:"The endpoint's ID."`
	TenantID     string     `json:"tenant_id,omitempty" doc:"The endpoint's tenant."`
	UID          string     `json:"uid,omitempty" doc:"The endpoint's uid."`
	Disabled     bool       `json:"disabled,omitempty" doc:"Whether a person or an import disabled the endpoint. That is an obstacle only if it has a recorded request."`
	UnknownTypes []string   `json:"unknown_types,omitempty" doc:"The entries of event_types that match no type in the catalog."`
	Obstacles    []Obstacle `json:"obstacles,omitempty" doc:"Other reasons why the endpoint sends nothing."`

	EventTypes              []string            `json:"event_types,omitempty" doc:"The endpoint's subscriptions."`
	PreviousSecretExpiresAt *apitypes.Timestamp `json:"previous_secret_expires_at,omitempty" doc:"When its previous secret stops signing, if it has one."`
}

// ComparedEndpoints lists the endpoints that a recording should cover. It is separate from
// CompareRequests, because a recording can take any number of calls.
func (s *Service) ComparedEndpoints(ctx context.Context, c *access.Principal, in ComparedEndpointsInput) (*ComparedEndpointList, error) {
	if err := s.gate.Begin(c, operation.ComparedEndpoints, &in); err != nil {
		return nil, err
	}
	chosen, err := s.chosenEndpoints(ctx, c, &ComparisonInput{TenantID: in.TenantID})
	if err != nil {
		return nil, err
	}
	all, err := s.parts.Signers.Endpoints(ctx)
	if err != nil {
		return nil, err
	}
	current, err := s.types.Current(ctx)
	if err != nil {
		return nil, err
	}
	page, next := comparedPage(all, chosen.tenant, in.Cursor)
	list := &ComparedEndpointList{Items: []ComparedEndpoint{}, NextCursor: next}
	known := catalog.PatternMatcher(current.Types)
	for _, e := range page {
		item := ComparedEndpoint{WebhookID: e.ID, TenantID: e.Tenant, UID: e.UID, EventTypes: e.EventTypes,
			UnknownTypes: slices.DeleteFunc(slices.Clone(e.EventTypes), known)}
		if until := e.Secrets.PreviousUntil; until.After(s.policy.StoreNow()) {
			item.PreviousSecretExpiresAt = new(apitypes.Timestamp(until))
		}
		var ignored endpointstate.Reason
		if !e.Enabled && e.DisabledReason == surehook.ReasonManual {
			item.Disabled = true
			ignored = ^endpointstate.Suspended
		}
		item.Obstacles = s.stateObstacles(e, ignored)
		list.Items = append(list.Items, item)
	}
	return list, nil
}

func comparedPage(all map[int64]*surehook.Endpoint, tenant, after string) (page []*surehook.Endpoint, next string) {
	for _, e := range all {
		switch {
		case e.ID <= after, !receivesWebhooks(e), wantsOnlyServerEvents(e):
		case tenant == "", tenant == e.Tenant:
			page = append(page, e)
		}
	}
	slices.SortFunc(page, func(a, b *surehook.Endpoint) int { return cmp.Compare(a.ID, b.ID) })
	if len(page) <= comparedEndpointsPage {
		return page, ""
	}
	return page[:comparedEndpointsPage], page[comparedEndpointsPage-1].ID
}

// wantsOnlyServerEvents is true of an endpoint that no other sender can have served.
func wantsOnlyServerEvents(e *surehook.Endpoint) bool {
	published := func(pattern string) bool { return pattern == "*" || !catalog.NeedsNoEntry(pattern) }
	return len(e.EventTypes) > 0 && !slices.ContainsFunc(e.EventTypes, published)
}
