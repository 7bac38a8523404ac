package engine

import (
	"context"
	"encoding/json"
	"time"

	"github.com/surehook/surehook"
)

// Limits on counting skipped events.
const (
	maxSkippedCount = 10_000
	maxSkippedTime  = 2 * time.Second
)

// Skipped describes the events that an endpoint missed while it was last disabled.
// A replay with status "missed" from Since delivers them.
type Skipped struct {
	Events int
	More   bool // counting stopped at 10,000 events or after 2 s
	Since  time.Time
}

// Skipped counts the replayable events that were accepted while an endpoint was
// last disabled, and that are neither delivered nor pending there.
func (e *Engine) Skipped(ctx context.Context, id string) (Skipped, error) {
	ep, err := e.store.Endpoint(ctx, id)
	if err != nil {
		return Skipped{}, err
	}
	from, until, err := e.lastDisabled(ctx, ep)
	if err != nil || until.IsZero() {
		return Skipped{}, err
	}
	bounded, cancel := context.WithTimeout(ctx, maxSkippedTime)
	defer cancel()
	skipped, err := e.countSkipped(bounded, ep, from, until)
	if err != nil && bounded.Err() != nil && ctx.Err() == nil {
		skipped.More, err = true, nil
	}
	return skipped, err
}

// lastDisabled finds an endpoint's most recent disabled period in the audit log.
// until is zero if there was none.
func (e *Engine) lastDisabled(ctx context.Context, ep *surehook.Endpoint) (from, until time.Time, err error) {
	if !ep.Enabled {
		until = e.now()
	}
	for page := (surehook.Page{Limit: 200}); ; {
		entries, err := e.store.AuditOf(ctx, ep.ID, page)
		if err != nil {
			return from, until, err
		}
		for _, entry := range entries {
			switch enabled, changed := enabledBy(entry); {
			case changed && !enabled:
				return entry.At, until, nil
			case changed && until.IsZero():
				until = entry.At
			}
			page.Cursor = entry.Key
		}
		if len(entries) < page.Limit {
			return ep.CreatedAt, until, nil
		}
	}
}

// enabledBy reports whether an audit entry enabled or disabled its endpoint.
func enabledBy(entry surehook.AuditEntry) (enabled, changed bool) {
	if entry.Action == "webhook.enable" || entry.Action == "webhook.disable" {
		return entry.Action == "webhook.enable", true
	}
	var details struct {
		Enabled *bool `json:"enabled"`
	}
	if json.Unmarshal([]byte(entry.Details), &details) != nil || details.Enabled == nil {
		return false, false
	}
	return *details.Enabled, true
}

// countSkipped selects events by when they were accepted. Replays select by when
// they occurred, which publishers may set to an earlier time.
func (e *Engine) countSkipped(ctx context.Context, ep *surehook.Endpoint, from, until time.Time) (Skipped, error) {
	const (
		step  = 500
		slack = 5 * time.Second // keys and commits follow the clock only roughly
	)
	out := Skipped{Since: from}
	earlier, err := e.store.ListEvents(ctx, surehook.EventFilter{Until: from.Add(-slack)}, surehook.Page{Limit: 1})
	if err != nil {
		return out, err
	}
	var after int64
	if len(earlier) > 0 {
		after = earlier[0].Key
	}
	for filter := e.replayFilter(time.Time{}, time.Time{}, "missed"); ; {
		page, err := e.store.Replayable(ctx, ep.Key, filter, after, step)
		if err != nil {
			return out, err
		}
		for _, ev := range page {
			wanted, err := e.wants(ctx, ep, ev)
			if err != nil {
				return out, err
			}
			switch after = ev.Key; {
			case ev.CreatedAt.After(until.Add(slack)):
				return out, nil
			case ev.CreatedAt.Before(from) || !wanted:
				continue
			case out.Events == maxSkippedCount:
				out.More = true
				return out, nil
			case ev.OccurredAt.Before(out.Since):
				out.Since = ev.OccurredAt
			}
			out.Events++
		}
		if len(page) < step {
			return out, nil
		}
	}
}
