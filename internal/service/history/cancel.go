package history

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/idempotency"
	"github.com/surehook/surehook/internal/service/operation"
)

// CancelDeliveriesInput selects the pending deliveries that match all of its filters. It needs at least one.
type CancelDeliveriesInput struct {
	IDs          []string  `json:"ids,omitempty" minItems:"1" maxItems:"100" doc:"Only deliveries of the events with these IDs."`
	TenantID     *string   `json:"tenant_id,omitempty" minLength:"1" maxLength:"256" doc:"Only deliveries of this tenant's events."`
	WebhookID    *string   `json:"webhook_id,omitempty" minLength:"1" maxLength:"200" doc:"Only deliveries to this endpoint."`
	Type         *string   `json:"type,omitempty" minLength:"1" maxLength:"130" doc:"Only events of this type. To match a prefix, put * after a dot, slash or colon."`
	Since        time.Time `json:"since,omitzero" required:"false" doc:"Only events accepted at or after this time."`
	Until        time.Time `json:"until,omitzero" required:"false" doc:"Only events accepted before this time."`
	Unsubscribed bool      `json:"unsubscribed,omitempty" doc:"Only deliveries that the subscription or filter of webhook_id no longer matches."`
	DryRun       bool      `json:"dry_run,omitempty" doc:"Count the deliveries, and change nothing."`
	Cursor       string    `json:"cursor,omitempty" maxLength:"64" doc:"The next_cursor of the previous response."`
}

// CancelDeliveriesRequest is the input of CancelDeliveries.
type CancelDeliveriesRequest struct {
	apitypes.Idempotency
	Body CancelDeliveriesInput
}

// CanceledDeliveries is the result of one step of a cancellation.
type CanceledDeliveries struct {
	Canceled    int                 `json:"canceled" doc:"The number of deliveries that this request canceled, or in a dry run would cancel."`
	InFlight    int                 `json:"in_flight" doc:"The number of other deliveries, whose request had started and has no result yet. Each is delivered if that request succeeds, and canceled otherwise."`
	AlreadySent int                 `json:"already_sent" doc:"The number of selected deliveries that have succeeded. The last response has the count for the whole selection. With unsubscribed, only requests that were in flight count."`
	MoreSent    bool                `json:"more_sent,omitempty" doc:"Whether already_sent is a lower bound, because the selection has too many events to examine."`
	Next        apitypes.NullString `json:"next_cursor" doc:"If not null, repeat the request with this cursor to continue."`
}

// CancelDeliveries cancels some of the selected pending deliveries, at endpoints that the caller sees.
func (s *Service) CancelDeliveries(ctx context.Context, c *access.Principal, in CancelDeliveriesRequest) (*CanceledDeliveries, error) {
	if err := s.gate.Begin(c, operation.CancelDeliveries, &in); err != nil {
		return nil, err
	}
	req, err := s.cancelRequest(ctx, c, &in.Body)
	if err != nil {
		return nil, err
	}
	return idempotency.Do(ctx, s.saved, c, "cancelDeliveries", in.IdempotencyKey, in.Body, func() (*CanceledDeliveries, error) {
		r, err := s.e.CancelDeliveries(ctx, req, c.Actor())
		if err != nil {
			return nil, err
		}
		return &CanceledDeliveries{Canceled: r.Canceled, InFlight: r.InFlight, AlreadySent: r.AlreadySent, MoreSent: r.MoreSent, Next: apitypes.NullString(r.Next)}, nil
	})
}

// cancelRequest checks that the caller may see everything that the input names. A key's own
// tenant is not a filter, so that an empty selection is refused for every key.
func (s *Service) cancelRequest(ctx context.Context, c *access.Principal, in *CancelDeliveriesInput) (engine.CancelRequest, error) {
	req := engine.CancelRequest{Since: in.Since, Until: in.Until, Unsubscribed: in.Unsubscribed, DryRun: in.DryRun, After: in.Cursor, For: c.Viewer()}
	apitypes.Assign(&req.Tenant, in.TenantID)
	apitypes.Assign(&req.WebhookID, in.WebhookID)
	apitypes.Assign(&req.Type, in.Type)
	var err error
	if req.Tenant != "" {
		if req.Tenant, err = c.Scope(req.Tenant); err != nil {
			return req, err
		}
	}
	ep, err := s.policy.EndpointFilter(ctx, c, req.WebhookID)
	if err != nil {
		return req, err
	}
	req.WebhookID = ep.ID
	if in.IDs != nil {
		req.EventKeys, err = s.eventKeys(ctx, c, in.IDs, cmp.Or(req.Tenant, ep.Tenant))
	}
	return req, err
}

// eventKeys finds all events of a request before anything is changed.
func (s *Service) eventKeys(ctx context.Context, c *access.Principal, ids []string, tenant string) ([]int64, error) {
	keys := []int64{}
	for i, id := range ids {
		by := apitypes.ByEvent{ID: id, TenantID: tenant}
		ev, err := s.policy.Event(ctx, c, by)
		if surehook.CodeOf(err) == surehook.NotFound {
			return nil, surehook.Invalid(fmt.Sprintf("ids[%d]", i), "is unknown")
		}
		if err == nil {
			err = s.refuseAmbiguous(ctx, c, by, ev)
		}
		if err != nil {
			return nil, err
		}
		if !slices.Contains(keys, ev.Key) {
			keys = append(keys, ev.Key)
		}
	}
	return keys, nil
}
