package engine

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/expr"
)

// maxPageTime ends a page early when its expressions are slow.
const maxPageTime = time.Second

// fillPage renders the items that follow a place in an inbox. Items that their endpoint's
// expressions reject or fail on leave the inbox here, before a cursor can pass them.
func (e *Engine) fillPage(ctx context.Context, page *PullPage, inbox int64, next place, items []surehook.Item) error {
	var removed []surehook.Outcome
	start, transformed := time.Now(), 0
	for _, it := range items {
		next.number = it.Number
		ep, err := e.known(ctx, it.Delivery.EndpointKey)
		if err != nil {
			return err
		}
		if ep == nil {
			continue // deleted just now, with its deliveries
		}
		if missedArrival(ep, it.Event) {
			removed = append(removed, e.removal(ep, it, disabledPlan))
			continue
		}
		if ep.Filter == "" && ep.Transform == "" || it.Event.Type == surehook.TypeTest {
			page.Items = append(page.Items, e.pulled(ep, it, next.text(inbox)))
			continue
		}
		plan, err := e.expressions.Prepare(ctx, ep, it.Event, true)
		switch {
		case err != nil:
			return err
		case plan.Skip || plan.Code != surehook.OK:
			removed = append(removed, e.removal(ep, it, plan))
		default:
			item := e.pulled(ep, it, next.text(inbox))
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
	if page.Next = next.text(inbox); len(removed) == 0 {
		return nil
	}
	_, err := e.store.Record(ctx, removed, nil)
	return err
}

func (e *Engine) removal(ep *surehook.Endpoint, it surehook.Item, plan expr.Plan) surehook.Outcome {
	if plan.Skip {
		return surehook.Outcome{Delivery: it.Delivery, Decision: surehook.Skip}
	}
	a := e.pullAttempt(it.Delivery)
	a.Status, a.Code, a.Error = surehook.AttemptDead, plan.Code, plan.Reason
	a.EventID, a.EventType, a.EventTenant, a.EndpointID = it.Event.ID, it.Event.Type, it.Event.Tenant, ep.ID
	return surehook.Outcome{Delivery: it.Delivery, Decision: surehook.Bury, Attempt: a, Version: ep.Version}
}
