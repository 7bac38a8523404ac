package engine

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/attemptlog"
)

// period is a time during which an endpoint was disabled.
type period struct{ from, until time.Time }

// outage runs from an endpoint's last successful delivery before it was last disabled
// until it was enabled again.
type outage struct {
	start    time.Time
	disabled []period // newest first, and never empty
}

func (o *outage) end() time.Time { return o.disabled[0].until }

func (o *outage) firstDisabled() time.Time { return o.disabled[len(o.disabled)-1].from }

// skips reports whether the endpoint was disabled when an event was accepted.
func (o *outage) skips(ev *surehook.Event) bool {
	return slices.ContainsFunc(o.disabled, func(p period) bool {
		return !ev.CreatedAt.Before(p.from) && !ev.CreatedAt.After(p.until.Add(clockSlack))
	})
}

// lastOutage returns nil if the endpoint has never been disabled.
func (e *Engine) lastOutage(ctx context.Context, ep *surehook.Endpoint) (*outage, error) {
	latestOnly, err := e.disabledPeriods(ctx, ep, time.Time{}, 1)
	if err != nil || len(latestOnly) == 0 {
		return nil, err
	}
	start, err := e.lastSuccess(ctx, ep, latestOnly[0].from)
	if err != nil {
		return nil, err
	}
	disabled, err := e.disabledPeriods(ctx, ep, start, maxSkippedCount)
	if err != nil || len(disabled) == 0 {
		return nil, err
	}
	return &outage{start: start, disabled: disabled}, nil
}

// disabledPeriods reads the periods that ended at or after since from the audit log, newest first.
func (e *Engine) disabledPeriods(ctx context.Context, ep *surehook.Endpoint, since time.Time, limit int) ([]period, error) {
	var periods []period
	var until time.Time // of the period whose start is still to be found
	if !ep.Enabled {
		until = e.now()
	}
	for page := (surehook.Page{Limit: 200}); ; {
		entries, err := e.store.AuditOf(ctx, ep.ID, page)
		if err != nil {
			return nil, err
		}
		for _, entry := range entries {
			page.Cursor = entry.Key
			switch enabled, changed := enabledBy(entry); {
			case until.IsZero() && entry.At.Before(since), len(periods) == limit:
				return periods, nil
			case changed && enabled && until.IsZero():
				until = entry.At
			case changed && !enabled && !until.IsZero():
				periods = append(periods, period{entry.At, until})
				until = time.Time{}
			}
		}
		if len(entries) < page.Limit {
			break
		}
	}
	if !until.IsZero() { // created disabled
		periods = append(periods, period{ep.CreatedAt, until})
	}
	return periods, nil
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

// lastSuccess returns when the last successful delivery before a time started, or when
// the endpoint was created. If the search is too slow, it returns an earlier time.
func (e *Engine) lastSuccess(ctx context.Context, ep *surehook.Endpoint, before time.Time) (time.Time, error) {
	const scanLimit = 20_000
	earliestPossible := ep.CreatedAt
	if ep.Health.LastSuccessAt.Before(before) { // it is not updated while the endpoint is healthy
		earliestPossible = latest(earliestPossible, ep.Health.LastSuccessAt)
	}
	if e.caps.Attempts == nil {
		return earliestPossible, nil
	}
	bounded, cancel := context.WithTimeout(ctx, maxSkippedTime)
	defer cancel()
	filter := attemptlog.Filter{Endpoint: ep.Key, Status: surehook.AttemptSucceeded, Until: before}
	for page := (surehook.Page{Limit: 20}); ; {
		attempts, resume, err := e.caps.Attempts.SearchAttempts(bounded, filter, page, scanLimit)
		if timedOut(ctx, bounded, err) {
			return earliestPossible, nil
		}
		if err != nil {
			return time.Time{}, err
		}
		for _, a := range attempts {
			if !a.Test {
				return a.CreatedAt, nil
			}
		}
		switch {
		case len(attempts) == page.Limit:
			page.Cursor = attempts[len(attempts)-1].Key
		case resume != 0:
			page.Cursor = resume
		default:
			return earliestPossible, nil
		}
	}
}

// timedOut reports whether err was caused by the end of bounded, and not of its parent.
func timedOut(parent, bounded context.Context, err error) bool {
	return err != nil && bounded.Err() != nil && parent.Err() == nil
}

func earliest(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
