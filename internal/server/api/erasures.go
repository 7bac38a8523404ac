package api

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
)

func (s *server) erasures() {
	route(s, op{method: "POST", path: "/v1/erasures", id: "erase", tag: "Events", perm: surehook.PermAdmin, platform: true, summary: "Erase event data",
		about: "Permanently erases event data and recorded responses, by event ID, identity or tenant. Pending deliveries become dead letters with " +
			"`event_unavailable` and cannot be replayed. Event metadata and delivery results are kept. Other nodes stop sending within seconds, but requests " +
			"in flight are not canceled. This operation is safe to repeat. An empty or null selector is rejected."}, s.erase)
}

// EraseInput says whose data to erase.
type EraseInput struct {
	IDs        []string `json:"ids,omitempty" maxItems:"100" doc:"The IDs of the events to erase."`
	TenantID   string   `json:"tenant_id,omitempty" maxLength:"200" doc:"By itself, erases all events of this tenant. With ids or identity_id, names the tenant that they belong to."`
	IdentityID string   `json:"identity_id,omitempty" maxLength:"200" doc:"Erases all events of this identity. Without tenant_id, it matches only events that have no tenant."`
	Next       string   `json:"next,omitempty" maxLength:"64" doc:"The value of next from the previous response, to continue an erasure."`
}

// EraseOutput tells what was erased.
type EraseOutput struct {
	Events     int    `json:"events" doc:"The number of events erased, excluding events that were already erased."`
	Deliveries int    `json:"deliveries" doc:"The number of pending deliveries that were ended."`
	Next       string `json:"next,omitempty" doc:"Present if more events remain. Repeat the request with this value."`
}

type eraseIn struct{ Body EraseInput }

type eraseOut struct{ Body EraseOutput }

func (s *server) erase(ctx context.Context, c *call, in *eraseIn) (*eraseOut, error) {
	b := &in.Body
	p, err := Listing{Cursor: b.Next}.page("erasure")
	if err != nil {
		return nil, surehook.Invalid("next", "must be the value of next from the previous erasure response")
	}
	got, err := s.e.Erase(ctx, engine.EraseRequest{IDs: b.IDs, Tenant: b.TenantID, Identity: b.IdentityID, After: p.Cursor}, c.actor())
	if err != nil {
		return nil, err
	}
	out := &eraseOut{EraseOutput{Events: got.Events, Deliveries: got.Deliveries}}
	if got.Next != 0 {
		out.Body.Next = cursor("erasure", got.Next)
	}
	return out, nil
}
