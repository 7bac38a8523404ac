package github

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/engineparts"
)

// publishRequested publishes an event only if a sentinel's types ask for it.
func (h *Webhook) publishRequested(ctx context.Context, id string, ev surehook.Event) (answer, error) {
	watched, err := h.opt.Repositories.watched(ctx, ev)
	if err != nil {
		return answer{}, err
	}
	if !watched {
		return answer{Ignored: "no watch asks for " + ev.Type}, nil
	}
	response, err := h.store(ctx, id, ev)
	if surehook.CodeOf(err) == surehook.Conflict { // a redelivery, after a rename or a push
		return answer{ID: id, Duplicate: true}, nil
	}
	return response, err
}

// watched reports whether a sentinel would match an event of these repositories.
func (r *Repositories) watched(ctx context.Context, ev surehook.Event) (bool, error) {
	if r == nil {
		return false, nil
	}
	ev.Tenant = r.tenant
	return engineparts.Of(r.engine).Watched(ctx, ev)
}
