package engine

import (
	"context"
	"fmt"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/engine/internal/replay"
	"github.com/surehook/surehook/internal/core/storage"
)

// selection is the events of one replay request.
type selection struct {
	keys    []int64
	skipped []SkippedEvent
	leftOut surehook.LeftOut
}

// refusal is a SkipReason with the text for a request that names the event.
// The zero value allows the replay.
type refusal struct {
	reason  SkipReason
	message string
}

func (rp *replayer) selectEvents(ctx context.Context, ep *surehook.Endpoint, req ReplayRequest) (selection, error) {
	if len(req.IDs) > 0 {
		return rp.selectIDs(ctx, ep, req)
	}
	if err := checkWindow(req); err != nil {
		return selection{}, err
	}
	found, err := rp.finder.Select(ctx, ep, req.timeRange(), MaxReplayEvents)
	return selection{keys: found.Keys, leftOut: found.LeftOut}, err
}

var errEmptyRange = surehook.Invalid("until", "must be after since")

func checkWindow(req ReplayRequest) error {
	switch {
	case req.IDs != nil && len(req.IDs) == 0:
		return surehook.Invalid("ids", "must not be empty")
	case req.Since.IsZero() && req.AcceptedSince.IsZero():
		return surehook.Invalid("since", "is required unless ids is set")
	case !req.Until.IsZero() && !req.Since.Before(req.Until):
		return errEmptyRange
	case !slices.Contains([]string{"", "missed", "dead", "failed", "succeeded"}, req.Status):
		return surehook.Invalid("status", "must be missed, dead, failed or succeeded")
	}
	return nil
}

func (r *ReplayRequest) timeRange() replay.Range {
	return replay.Range{Since: r.Since, Until: r.Until, AcceptedSince: r.AcceptedSince, Status: r.Status, Partner: r.Partner, Permit: r.Permit}
}

// selectIDs selects events by ID. An ID that cannot be replayed fails the request, unless
// the endpoint's profile skips it.
func (rp *replayer) selectIDs(ctx context.Context, ep *surehook.Endpoint, req ReplayRequest) (selection, error) {
	if len(req.IDs) > MaxReplayIDs {
		return selection{}, surehook.Invalid("ids", fmt.Sprintf("must have at most %d entries", MaxReplayIDs))
	}
	skips := request.Profile(ep).LenientReplay
	var s selection
	for i, id := range req.IDs {
		if slices.Contains(req.IDs[:i], id) {
			continue
		}
		key, refused, err := rp.selectID(ctx, ep, req, id)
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
func (rp *replayer) selectID(ctx context.Context, ep *surehook.Endpoint, req ReplayRequest, id string) (int64, refusal, error) {
	unknown := refusal{reason: SkipUnavailable, message: "is unknown"}
	var tenant *string
	if ep.Tenant != "" {
		tenant = &ep.Tenant
	}
	ev, err := storage.AllowDamaged(rp.store.Event(ctx, tenant, id))
	switch {
	case surehook.CodeOf(err) == surehook.NotFound:
		return 0, unknown, nil
	case err != nil:
		return 0, refusal{}, err
	case !ofPartner(ep.Partner, ev), !ofPartner(req.Partner, ev):
		return 0, unknown, nil
	case req.HideScheduled && ev.ScheduleStatus(rp.storeNow()) != "":
		return 0, unknown, nil
	}
	refused, err := rp.replayRefusal(ctx, ep, ev)
	if err != nil || refused.reason != "" {
		return 0, refused, err
	}
	wanted, err := rp.finder.FilterAccepts(ctx, ep, ev)
	if err != nil {
		return 0, refusal{}, err
	}
	if !wanted {
		return 0, refusal{reason: SkipFiltered, message: "is an event that does not match the endpoint's filter"}, nil
	}
	return ev.Key, refusal{}, req.timeRange().Allow(ev.Type)
}

// ofPartner reports whether a replay that is restricted to a partner, or to none, includes an event.
func ofPartner(partner string, ev *surehook.Event) bool {
	return partner == "" || ev.Partner == partner
}

// reportedReason gives erased and old events the reason of unknown ones, which they become
// when retention deletes them.
func reportedReason(reason SkipReason) SkipReason {
	if reason == SkipErased || reason == SkipExpired {
		return SkipUnavailable
	}
	return reason
}

// replayRefusal checks whether an event can be sent to an endpoint again. It does not
// evaluate the endpoint's filter.
func (rp *replayer) replayRefusal(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event) (refusal, error) {
	switch {
	case ev.Erased:
		return refusal{SkipErased, "is event_unavailable: its data was erased"}, nil
	case !ev.CanceledAt.IsZero():
		return refusal{SkipCanceled, "is a canceled event, which cannot be replayed"}, nil
	case ev.Type == surehook.TypeTest:
		return refusal{SkipTest, "is a test event, which cannot be replayed"}, nil
	case fanout.ForOthers(ep, ev):
		return refusal{SkipUnsubscribed, "is an event whose webhook_ids do not name this endpoint"}, nil
	}
	subscribed, err := rp.finder.Subscribed(ctx, ep, ev)
	if err != nil {
		return refusal{}, err
	}
	if !subscribed[ev.Key] {
		return refusal{SkipUnsubscribed, "is an event that the endpoint isn't subscribed to"}, nil
	}
	days := 0
	if ev.Tenant != "" {
		t, err := rp.store.Tenant(ctx, ev.Tenant)
		switch {
		case err == nil:
			days = t.EventsDays
		case surehook.CodeOf(err) != surehook.NotFound:
			return refusal{}, err
		}
	}
	window := dispatch.Window(rp.finder.Window(), ep)
	if length := window.Of(days); length > 0 && window.Start(ev).Before(rp.storeNow().Add(-length)) {
		return refusal{SkipExpired, fmt.Sprintf("is event_unavailable: it occurred more than %d days ago", int(length.Hours()/24))}, nil
	}
	return refusal{}, nil
}

// replayable is replayRefusal as an error about the request's field at path.
func (rp *replayer) replayable(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event, path string) error {
	refused, err := rp.replayRefusal(ctx, ep, ev)
	if err != nil {
		return err
	}
	if refused.reason != "" {
		return surehook.Invalid(path, refused.message)
	}
	return nil
}

// skipReason returns "" if an event can be replayed at an enabled endpoint.
func (rp *replayer) skipReason(ctx context.Context, ep *surehook.Endpoint, key int64, permitted TypeCheck) (SkipReason, error) {
	ev, err := storage.AllowDamaged(rp.store.EventByKey(ctx, key))
	if surehook.CodeOf(err) == surehook.NotFound {
		return SkipExpired, nil
	}
	if err != nil {
		return "", err
	}
	refused, err := rp.replayRefusal(ctx, ep, ev)
	if err != nil {
		return "", err
	}
	if refused.reason != "" {
		return refused.reason, nil
	}
	if permitted != nil { // before the filter, whose verdict says something about the data
		allowed, err := permitted(ev.Type)
		if err != nil {
			return "", err
		}
		if !allowed {
			return SkipForbidden, nil
		}
	}
	wanted, err := rp.finder.FilterAccepts(ctx, ep, ev)
	if err != nil {
		return "", err
	}
	if !wanted {
		return SkipFiltered, nil
	}
	return "", nil
}
