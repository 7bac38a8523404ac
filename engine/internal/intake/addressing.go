package intake

import (
	"context"
	"fmt"
	"slices"

	"github.com/surehook/surehook"
)

// Address turns the names in the events' WebhookIDs into endpoint IDs. The events must have
// passed Accept. refusals is nil if no event names its endpoints, and otherwise has an entry for each.
func (r *Rules) Address(ctx context.Context, events []*surehook.Event) (refusals []error, err error) {
	if !slices.ContainsFunc(events, func(ev *surehook.Event) bool { return ev.WebhookIDs != nil }) {
		return nil, nil
	}
	refusals, err = r.Store.ResolveWebhookIDs(ctx, events)
	if err != nil {
		return nil, fmt.Errorf("finding the endpoints in webhook_ids: %w", err)
	}
	return refusals, nil
}
