package engine

import (
	"context"
	"slices"
	"time"

	"github.com/surehook/surehook"
)

// A tenant's inbox can hold events from before the tenant moved to its partner. The partner's
// readers pass over them, and they wait for a key of the tenant or the platform.

func (in openInbox) hides(it surehook.Item) bool { return !ofPartner(in.partner, it.Event) }

// pullVisible reads up to limit items after a number, without those that the inbox hides from
// its reader. If it finds only hidden items in maxPageTime, it returns none, and skipped is
// the number from which to continue. Otherwise skipped is below the first item.
func (e *Engine) pullVisible(ctx context.Context, in openInbox, after int64, limit int) (got surehook.Pulled, skipped int64, err error) {
	deadline := time.Now().Add(maxPageTime)
	for step := limit; ; step = MaxPullEvents {
		if got, err = e.store.Pull(ctx, in.key, after, step, maxPullBytes); err != nil {
			return got, after, err
		}
		if len(got.Items) == 0 {
			return got, after, nil
		}
		last := got.Items[len(got.Items)-1].Number
		got.Items = slices.DeleteFunc(got.Items, in.hides)
		if len(got.Items) > 0 {
			got.More = got.More || len(got.Items) > limit
			got.Items = got.Items[:min(len(got.Items), limit)]
			return got, after, nil
		}
		after = last
		if !got.More || time.Now().After(deadline) {
			return got, after, nil
		}
	}
}

// ackVisible finishes the deliveries up to a number, except those that the inbox hides.
func (e *Engine) ackVisible(ctx context.Context, in openInbox, upTo int64) (n int, err error) {
	first, err := e.store.Numbered(ctx, in.key, upTo, 1) // it refuses a number that was never given out
	if err != nil {
		return 0, err
	}
	for after, more := int64(0), len(first) > 0; more; {
		got, err := e.store.Pull(ctx, in.key, after, ackStep, maxPullBytes)
		if err != nil {
			return n, err
		}
		var rows []surehook.Delivery
		for _, it := range got.Items {
			after = it.Number
			if it.Number <= upTo && !in.hides(it) {
				rows = append(rows, it.Delivery)
			}
		}
		if err := e.finishPulled(ctx, rows); err != nil {
			return n, err
		}
		n += len(rows)
		more = got.More && len(got.Items) > 0 && after < upTo
	}
	return n, nil
}
