package engine

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/inbox"
)

// maxPageTime ends a page early when its expressions are slow.
const maxPageTime = time.Second

// fillPage renders the items that follow a place in an inbox. Items that their endpoint's
// expressions reject or fail on leave the inbox here, before a cursor can pass them.
func (e *Engine) fillPage(ctx context.Context, page *PullPage, key int64, next place, items []surehook.Item) error {
	var removed []surehook.Outcome
	start, transformed := time.Now(), 0
	for _, it := range items {
		next.number = it.Number
		ep, err := e.config.Endpoint(ctx, it.Delivery.EndpointKey)
		if err != nil {
			return err
		}
		if ep == nil {
			continue // deleted just now, with its deliveries
		}
		if inbox.MissedArrival(ep, it.Event) {
			removed = append(removed, e.trimmer.Removal(ep, it, inbox.DisabledPlan))
			continue
		}
		if ep.Filter == "" && ep.Transform == "" || it.Event.Type == surehook.TypeTest {
			page.Items = append(page.Items, e.pulled(ep, it, next.text(key)))
			continue
		}
		plan, err := e.expressions.Prepare(ctx, ep, it.Event, true)
		switch {
		case err != nil:
			return err
		case plan.Skip || plan.Code != surehook.OK:
			removed = append(removed, e.trimmer.Removal(ep, it, plan))
		default:
			item := e.pulled(ep, it, next.text(key))
			if plan.Body != nil {
				item.Body = plan.Body
			}
			page.Items = append(page.Items, item)
		}
		if transformed += len(plan.Body); transformed > maxPullBytes || time.Since(start) > maxPageTime {
			page.More = true
			break
		}
	}
	if page.Next = next.text(key); len(removed) == 0 {
		return nil
	}
	_, err := e.store.Record(ctx, removed, nil)
	return err
}
