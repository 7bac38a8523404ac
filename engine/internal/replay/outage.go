package replay

import (
	"context"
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
	periods, err := fd.Store.DisabledPeriods(ctx, ep.Key, time.Time{})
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

// lastSuccess returns the last successful attempt up to a key. It returns a zero attempt if
// there is none, or if the search is too slow.
func (fd *Finder) lastSuccess(ctx context.Context, ep *surehook.Endpoint, last int64) (none surehook.Attempt, _ error) {
	const scanLimit = 20_000
	bounded, cancel := context.WithTimeout(ctx, maxSkippedTime)
	defer cancel()
	filter := attemptlog.Filter{Endpoint: ep.Key, Status: surehook.AttemptSucceeded}
	for page := (surehook.Page{Cursor: last + 1, Limit: 20}); ; {
		attempts, resume, err := fd.Store.SearchAttempts(bounded, filter, page, scanLimit)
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
