package retention

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

const (
	// lateBy is how long an event can outlast its period, because PostgreSQL drops whole days.
	lateBy = 24*time.Hour + Overdue

	evidencePage = 1000
)

// KeptLonger reports whether the store had an event older than period when it last ran. With a
// period of zero, any event counts. It ignores tenants that have a period of their own.
// Each call examines one page: start with a cursor of zero, and continue until next is zero.
func (c *Checkpoints) KeptLonger(ctx context.Context, period time.Duration, cursor int64) (kept bool, next int64, err error) {
	last, err := c.load(ctx)
	if err != nil || last.At.IsZero() {
		return false, 0, err
	}
	var filter surehook.EventFilter
	if period > 0 {
		filter.Until = last.paced().Add(-period - lateBy)
	}
	events, err := c.opt.Store.ListEvents(ctx, filter, surehook.Page{Cursor: cursor, Limit: evidencePage})
	if err != nil {
		return false, 0, err
	}
	ownPeriod := map[string]bool{}
	for _, ev := range events {
		if ownPeriod[ev.Tenant] || period > 0 && !ev.Start().Before(filter.Until) {
			continue
		}
		if ownPeriod[ev.Tenant], err = c.hasOwnPeriod(ctx, ev.Tenant); err != nil || !ownPeriod[ev.Tenant] {
			return err == nil, 0, err
		}
	}
	if len(events) < evidencePage {
		return false, 0, nil
	}
	return false, events[len(events)-1].Key, nil
}

func (c *Checkpoints) hasOwnPeriod(ctx context.Context, id string) (bool, error) {
	if id == "" {
		return false, nil
	}
	tenant, err := c.opt.Store.Tenant(ctx, id)
	if surehook.CodeOf(err) == surehook.NotFound {
		return false, nil
	}
	return err == nil && tenant.EventsDays > 0, err
}
