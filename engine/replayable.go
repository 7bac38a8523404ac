package engine

import (
	"context"
	"fmt"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch"
	"github.com/surehook/surehook/engine/internal/fanout"
)

// SkipReason says why a delivery cannot be replayed.
type SkipReason string

// The reasons for which a replay leaves a dead letter in place.
const (
	SkipErased           SkipReason = "event_erased"
	SkipCanceled         SkipReason = "event_canceled"
	SkipExpired          SkipReason = "event_expired"
	SkipTest             SkipReason = "test_event"
	SkipUnsubscribed     SkipReason = "not_subscribed"
	SkipFiltered         SkipReason = "filtered"
	SkipForbidden        SkipReason = "forbidden"
	SkipEndpointDisabled SkipReason = "endpoint_disabled"
	SkipEndpointDeleted  SkipReason = "endpoint_deleted"
)

// SkipUnavailable is the reason for an ID that is unknown, or whose event is erased or past
// the replay window.
const SkipUnavailable SkipReason = "event_unavailable"

// refusal is a SkipReason with the text for a request that names the event.
// The zero value allows the replay.
type refusal struct {
	reason  SkipReason
	message string
}

// replayRefusal checks whether an event can be sent to an endpoint again. It does not
// evaluate the endpoint's filter.
func (e *Engine) replayRefusal(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event) (refusal, error) {
	switch {
	case ev.Erased:
		return refusal{SkipErased, "is event_unavailable: its data was erased"}, nil
	case !ev.CanceledAt.IsZero():
		return refusal{SkipCanceled, "is a canceled event, which cannot be replayed"}, nil
	case ev.Type == surehook.TypeTest:
		return refusal{SkipTest, "is a test event, which cannot be replayed"}, nil
	case !fanout.Wants(ep, ev):
		return refusal{SkipUnsubscribed, "is an event that the endpoint isn't subscribed to"}, nil
	}
	days := 0
	if ev.Tenant != "" {
		t, err := e.store.Tenant(ctx, ev.Tenant)
		switch {
		case err == nil:
			days = t.EventsDays
		case surehook.CodeOf(err) != surehook.NotFound:
			return refusal{}, err
		}
	}
	window := dispatch.Window(e.opt.window(), ep)
	if length := window.Of(days); length > 0 && window.Start(ev).Before(e.storeNow().Add(-length)) {
		return refusal{SkipExpired, fmt.Sprintf("is event_unavailable: it occurred more than %d days ago", int(length.Hours()/24))}, nil
	}
	return refusal{}, nil
}

// replayable is replayRefusal as an error about the request's field at path.
func (e *Engine) replayable(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event, path string) error {
	refused, err := e.replayRefusal(ctx, ep, ev)
	if err != nil {
		return err
	}
	if refused.reason != "" {
		return surehook.Invalid(path, refused.message)
	}
	return nil
}
