package status

import (
	"context"
	"fmt"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
)

// TroubledEndpoint is an endpoint that needs attention.
type TroubledEndpoint struct {
	WebhookID      string              `json:"webhook_id" doc:"The endpoint's ID."`
	TenantID       apitypes.NullString `json:"tenant_id" doc:"The endpoint's tenant, or null."`
	URL            string              `json:"url" doc:"The receiver's URL, with its query and token-like path segments hidden. Empty for a pull endpoint."`
	State          string              `json:"state" enum:"failing,degraded,disabled,paused,held,delayed" doc:"Why the endpoint needs attention. It is held if its tenant or partner is suspended or the installation is paused, and delayed if it works but a delivery has waited over five minutes for its first attempt."`
	DisabledReason apitypes.NullString `json:"disabled_reason" doc:"Why the endpoint is disabled, or null."`
	Pending        count.Count         `json:"pending" doc:"The number of pending deliveries, up to 10,000."`
	MorePending    bool                `json:"more_pending,omitempty" doc:"Whether that count was capped."`
	LastError      apitypes.NullString `json:"last_error" doc:"The error code of the latest attempt, or null if it succeeded."`
	LastStatus     int                 `json:"last_http_status,omitempty" doc:"The response status that goes with last_error. Absent if there was no response."`
	FailingSince   apitypes.Timestamp  `json:"failing_since" doc:"When the current run of failed attempts began, or null."`
	LastSuccessAt  apitypes.Timestamp  `json:"last_success_at" doc:"When an event was last delivered. Null if the stored attempts include no success."`
}

// worstEndpoints returns the caller's endpoints that need attention, with the largest backlog first.
// It reads every endpoint in the caller's scope, as the overview's counts do.
func (s *Service) worstEndpoints(ctx context.Context, c *access.Principal, limit int) ([]TroubledEndpoint, error) {
	keys, err := s.store.TroubledEndpoints(ctx, c.Viewer(), limit)
	if err != nil {
		return nil, fmt.Errorf("finding the endpoints that need attention: %w", err)
	}
	out := []TroubledEndpoint{}
	if len(keys) == 0 {
		return out, nil
	}
	endpoints, err := s.store.EndpointsWithKeys(ctx, keys)
	if err != nil {
		return nil, fmt.Errorf("reading the endpoints that need attention: %w", err)
	}
	activity, err := s.store.EndpointActivity(ctx, c.Viewer(), keys)
	if err != nil {
		return nil, fmt.Errorf("reading the endpoints' activity: %w", err)
	}
	latest, err := s.store.LatestAttempts(ctx, keys)
	if err != nil {
		return nil, fmt.Errorf("reading the endpoints' latest attempts: %w", err)
	}
	for _, ep := range endpoints {
		view := TroubledEndpoint{
			WebhookID:      ep.ID,
			TenantID:       apitypes.NullString(ep.Tenant),
			URL:            credential.MaskURL(ep.URL),
			State:          s.trouble(ep),
			DisabledReason: apitypes.NullString(ep.DisabledReason),
			Pending:        activity[ep.Key].Pending,
			MorePending:    activity[ep.Key].Pending.CutOff(),
			FailingSince:   apitypes.Timestamp(ep.Health.FirstFailureAt),
			LastSuccessAt:  apitypes.Timestamp(activity[ep.Key].LastSuccess),
		}
		if a, ok := latest[ep.Key]; ok && a.Status != surehook.AttemptSucceeded {
			view.LastError = apitypes.NullString(a.Code)
			view.LastStatus = a.HTTPStatus
		}
		out = append(out, view)
	}
	return out, nil
}

// trouble returns TroubledEndpoint.State.
func (s *Service) trouble(ep *surehook.Endpoint) string {
	switch {
	case !ep.Enabled:
		return "disabled"
	case ep.Limits.Paused:
		return "paused"
	case s.e.Held(ep):
		return "held"
	case ep.Health.Failures() > 0:
		return string(endpointstate.AfterFailures(ep.Health.Failures()))
	case s.e.Paused():
		return "held"
	}
	return "delayed"
}
