package engine

import (
	"context"
	"fmt"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
)

// SkippedEvent is an ID that a replay left out.
type SkippedEvent struct {
	ID string
	// Reason is SkipUnavailable, SkipCanceled, SkipTest, SkipUnsubscribed or SkipFiltered.
	Reason SkipReason
}

// selection is the events of one replay request.
type selection struct {
	keys    []int64
	skipped []SkippedEvent
}

// selectIDs selects events by ID. An ID that cannot be replayed fails the request, unless
// the endpoint's profile skips it.
func (e *Engine) selectIDs(ctx context.Context, ep *surehook.Endpoint, req ReplayRequest) (selection, error) {
	if len(req.IDs) > MaxReplayIDs {
		return selection{}, surehook.Invalid("ids", fmt.Sprintf("must have at most %d entries", MaxReplayIDs))
	}
	skips := request.Profile(ep).LenientReplay
	var s selection
	for i, id := range req.IDs {
		if slices.Contains(req.IDs[:i], id) {
			continue
		}
		key, refused, err := e.selectID(ctx, ep, req, id)
		switch {
		case err != nil:
			return selection{}, err
		case refused.reason != "" && skips:
			s.skipped = append(s.skipped, SkippedEvent{ID: id, Reason: reportedReason(refused.reason)})
		case refused.reason != "":
			return selection{}, surehook.Invalid(fmt.Sprintf("ids[%d]", i), refused.message)
		case !slices.Contains(s.keys, key): // an event can also be named by its alias
			s.keys = append(s.keys, key)
		}
	}
	return s, nil
}

// selectID returns the key of an event that can be replayed. An event that the request may
// not see gets the same refusal as one that does not exist.
func (e *Engine) selectID(ctx context.Context, ep *surehook.Endpoint, req ReplayRequest, id string) (int64, refusal, error) {
	unknown := refusal{reason: SkipUnavailable, message: "is unknown"}
	var tenant *string
	if ep.Tenant != "" {
		tenant = &ep.Tenant
	}
	ev, err := e.store.Event(ctx, tenant, id)
	switch {
	case surehook.CodeOf(err) == surehook.NotFound:
		return 0, unknown, nil
	case err != nil:
		return 0, refusal{}, err
	case !ofPartner(ep.Partner, ev), !ofPartner(req.Partner, ev):
		return 0, unknown, nil
	case req.HideScheduled && ev.ScheduleStatus(e.storeNow()) != "":
		return 0, unknown, nil
	}
	refused, err := e.replayRefusal(ctx, ep, ev)
	if err != nil || refused.reason != "" {
		return 0, refused, err
	}
	wanted, err := e.wants(ctx, ep, ev)
	if err != nil {
		return 0, refusal{}, err
	}
	if !wanted {
		return 0, refusal{reason: SkipFiltered, message: "is an event that does not match the endpoint's filter"}, nil
	}
	return ev.Key, refusal{}, req.permit(ev.Type)
}

// reportedReason gives erased and old events the reason of unknown ones, which they become
// when retention deletes them.
func reportedReason(reason SkipReason) SkipReason {
	if reason == SkipErased || reason == SkipExpired {
		return SkipUnavailable
	}
	return reason
}
