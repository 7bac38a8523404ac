package endpoints

import (
	"context"
	"log/slog"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/internal/service/access"
)

// Unsubscribed counts the pending deliveries that an endpoint no longer subscribes to.
type Unsubscribed struct {
	Pending count.Count `json:"pending" doc:"The number of pending deliveries that no longer match. They are still sent, unless you cancel them."`
	More    bool        `json:"more,omitempty" doc:"Whether there may be more. The count examines at most 10,000 pending deliveries."`
}

// NewUnsubscribed returns a count, which is a lower bound if more is set.
func NewUnsubscribed(pending int, more bool) *Unsubscribed {
	return &Unsubscribed{Pending: count.Of(pending, more), More: more}
}

// Warning describes the count for a response that has no field for it.
func (u *Unsubscribed) Warning(webhook string) string {
	return "pending deliveries that no longer match will still be sent (" + u.Pending.String() + "); to cancel them: surehook events cancel --endpoint " + webhook + " --unsubscribed"
}

// ReportUnsubscribed returns nil unless a change of an endpoint may have left pending deliveries that
// no longer match. The change is already stored, so a failure is only logged.
func ReportUnsubscribed(ctx context.Context, e *engine.Engine, log *slog.Logger, c *access.Principal, old, ep *surehook.Endpoint) *Unsubscribed {
	if slices.Equal(old.EventTypes, ep.EventTypes) && slices.Equal(old.Subjects, ep.Subjects) &&
		slices.Equal(old.Identities, ep.Identities) && old.Filter == ep.Filter {
		return nil
	}
	r, err := e.CancelDeliveries(ctx, engine.CancelRequest{WebhookID: ep.ID, Unsubscribed: true, DryRun: true, For: c.Viewer()}, c.Actor())
	if err != nil {
		log.Warn("cannot count the pending deliveries that no longer match an endpoint", "webhook_id", ep.ID, "error", err)
		return NewUnsubscribed(0, true)
	}
	if r.Canceled == 0 && r.Next == "" {
		return nil
	}
	return NewUnsubscribed(r.Canceled, r.Next != "")
}
