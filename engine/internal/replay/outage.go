package replay

import (
	"context"
	"encoding/json"
	"math"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/attemptlog"
	"github.com/surehook/surehook/internal/core/storage"
)

// outage runs from an endpoint's last successful delivery before it was last disabled
// until it was enabled again.
type outage struct {
	success  surehook.Attempt // without a key if none was found
	disabled []storage.Period // newest first, and never empty
}

// keys returns the range that holds all of the outage's disabled periods.
func (o *outage) keys() keyRange {
	keys := keyRange{after: math.MaxInt64}
	for _, p := range o.disabled {
		keys.after = min(keys.after, p.After)
		keys.last = max(keys.last, p.Last)
	}
	return keys
}

func (o *outage) firstDisabled() time.Time { return o.disabled[len(o.disabled)-1].Start }

// skips reports whether the endpoint was disabled when an event was accepted.
func (o *outage) skips(eventKey int64) bool {
	return slices.ContainsFunc(o.disabled, func(p storage.Period) bool { return p.Contains(eventKey) })
}

// countsAsFailed reports whether a dead letter was recorded since the outage began, for
// an event that was accepted before the outage ended.
func (o *outage) countsAsFailed(d surehook.DeadLetter) bool {
	if d.Key < o.success.Key && d.EventKey < o.success.EventKey { // outcomes are not recorded in order, so both count
		return false
	}
	end := o.keys().last
	if d.EventKey > end {
		return false
	}
	if d.Key > end {
		return !o.skips(d.EventKey) // a skipped event still counts as skipped after its replay has failed
	}
	return true
}

// lastOutage returns nil if the endpoint has never been disabled.
func (fd *Finder) lastOutage(ctx context.Context, ep *surehook.Endpoint) (o *outage, err error) {
	if fd.Recovery == nil {
		return fd.auditedOutage(ctx, ep)
	}
	periods, err := fd.disabledPeriods(ctx, ep, time.Time{})
	if err != nil || len(periods) == 0 {
		return nil, err
	}
	success, err := fd.lastSuccess(ctx, ep, periods[0].After)
	if err != nil {
		return nil, err
	}
	o = &outage{success: success, disabled: periods[:1:1]}
	for _, p := range periods[1:] {
		if p.Last >= success.Key {
			o.disabled = append(o.disabled, p)
		}
	}
	return o, nil
}

// disabledPeriods returns the periods that had not ended before since, newest first. It
// returns none for a custom store.
func (fd *Finder) disabledPeriods(ctx context.Context, ep *surehook.Endpoint, since time.Time) ([]storage.Period, error) {
	if fd.Recovery == nil {
		return nil, nil
	}
	return fd.Recovery.DisabledPeriods(ctx, ep.Key, since)
}

// auditedOutage is lastOutage for a custom store, which records no positions. It finds
// them from the times in the audit log.
func (fd *Finder) auditedOutage(ctx context.Context, ep *surehook.Endpoint) (*outage, error) {
	periods, err := fd.auditedPeriods(ctx, ep, time.Time{}, 1)
	if err != nil || len(periods) == 0 {
		return nil, err
	}
	o := &outage{success: surehook.Attempt{CreatedAt: ep.CreatedAt}}
	if last := ep.Health.LastSuccessAt; last.Before(periods[0].Start) { // it is not updated while the endpoint is healthy
		o.success.CreatedAt = latest(ep.CreatedAt, last)
	}
	o.disabled, err = fd.auditedPeriods(ctx, ep, o.success.CreatedAt, maxSkippedCount)
	if err != nil || len(o.disabled) == 0 {
		return nil, err
	}
	for i := range o.disabled {
		p := &o.disabled[i]
		if p.After, err = fd.KeyBefore(ctx, ep, p.Start); err != nil {
			return nil, err
		}
		if p.Last, err = fd.lastAcceptedBefore(ctx, p.End.Add(clockSlack), math.MaxInt64); err != nil {
			return nil, err
		}
	}
	return o, nil
}

// auditedPeriods reads the periods that ended at or after since from the audit log, newest first.
func (fd *Finder) auditedPeriods(ctx context.Context, ep *surehook.Endpoint, since time.Time, limit int) ([]storage.Period, error) {
	var periods []storage.Period
	var until time.Time // of the period whose start is still to be found
	if !ep.Enabled {
		until = fd.Now()
	}
	for page := (surehook.Page{Limit: 200}); ; {
		entries, err := fd.Store.AuditOf(ctx, ep.ID, page)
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
				periods = append(periods, storage.Period{Start: entry.At, End: until})
				until = time.Time{}
			}
		}
		if len(entries) < page.Limit {
			break
		}
	}
	if !until.IsZero() { // created disabled
		periods = append(periods, storage.Period{Start: ep.CreatedAt, End: until})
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

// lastSuccess returns the last successful attempt up to a key. It returns a zero attempt if
// there is none, or if the search is too slow.
func (fd *Finder) lastSuccess(ctx context.Context, ep *surehook.Endpoint, last int64) (none surehook.Attempt, _ error) {
	const scanLimit = 20_000
	bounded, cancel := context.WithTimeout(ctx, maxSkippedTime)
	defer cancel()
	filter := attemptlog.Filter{Endpoint: ep.Key, Status: surehook.AttemptSucceeded}
	for page := (surehook.Page{Cursor: last + 1, Limit: 20}); ; {
		attempts, resume, err := fd.Attempts.SearchAttempts(bounded, filter, page, scanLimit)
		if timedOut(ctx, bounded, err) {
			return none, nil
		}
		if err != nil {
			return none, err
		}
		for _, a := range attempts {
			if !a.Test {
				return a, nil
			}
		}
		switch {
		case len(attempts) == page.Limit:
			page.Cursor = attempts[len(attempts)-1].Key
		case resume != 0:
			page.Cursor = resume
		default:
			return none, nil
		}
	}
}
