package engine

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/surehook/surehook"
)

// Limits on counting undelivered events.
const (
	maxSkippedCount = 10_000
	maxSkippedTime  = 2 * time.Second
)

const (
	clockSlack = 5 * time.Second // keys and commits follow the clock only roughly
	scanStep   = 500
)

var errCountLimit = errors.New("too many events to count")

// Skipped describes the events that an endpoint's last outage left undelivered.
// A replay with status "missed" from Since and AcceptedSince delivers them.
type Skipped struct {
	Events int  // accepted while the endpoint was disabled
	More   bool // counting stopped at 10,000 events or after 2 s
	Since  time.Time

	// Failed counts the other events, whose deliveries became dead letters in the outage.
	Failed int
	// AcceptedSince is set if an event was scheduled, or occurred long before it was accepted. It keeps
	// events from before the outage out of the replay. It is also set with More, and
	// then replaces Since, because uncounted events may have occurred at any time.
	AcceptedSince time.Time
}

// Skipped counts the replayable events that an endpoint's last outage left undelivered.
// The outage starts at the last successful delivery before the endpoint was last disabled,
// so it can include several disabled periods and the failures around them.
func (e *Engine) Skipped(ctx context.Context, id string) (Skipped, error) {
	ep, err := e.store.Endpoint(ctx, id)
	if err != nil {
		return Skipped{}, err
	}
	o, err := e.lastOutage(ctx, ep)
	if err != nil {
		return Skipped{}, fmt.Errorf("finding the last outage: %w", err)
	}
	if o == nil {
		return Skipped{}, nil
	}
	horizon, err := e.recoveryHorizon(ctx, e.storeNow())
	if err != nil {
		return Skipped{}, err
	}
	c := &outageCount{e: e, ep: ep, outage: o, horizon: horizon, failed: map[int64]bool{}, occurred: o.firstDisabled(), accepted: o.firstDisabled()}
	bounded, cancel := context.WithTimeout(ctx, maxSkippedTime)
	defer cancel()
	err = c.count(bounded)
	if errors.Is(err, errCountLimit) || timedOut(ctx, bounded, err) {
		err = c.coverUncounted(ctx)
	}
	if err != nil {
		return Skipped{}, fmt.Errorf("counting undelivered events: %w", err)
	}
	c.result.Since = earliest(c.occurred, c.accepted)
	if c.result.More || c.scheduled || c.accepted.Sub(c.occurred) > time.Minute {
		c.result.AcceptedSince = c.accepted
	}
	return c.result, nil
}

// outageCount collects the events that an outage left undelivered.
type outageCount struct {
	e       *Engine
	ep      *surehook.Endpoint
	outage  *outage
	horizon time.Time

	result             Skipped
	failed             map[int64]bool // keys of the events with a dead letter from the outage
	failedCounted      bool
	scheduled          bool      // a counted event was accepted ahead of its time
	occurred, accepted time.Time // the earliest of the events so far
}

func (c *outageCount) count(ctx context.Context) error {
	if err := c.countFailed(ctx); err != nil {
		return err
	}
	c.failedCounted = true
	return c.scan(ctx, "missed", c.outage.keys().after, func(ev *surehook.Event) bool { return !c.failed[ev.Key] && c.outage.skips(ev) })
}

// countFailed starts from the dead letters, because a delivery that was pending when the
// outage began can be much older than the outage.
func (c *outageCount) countFailed(ctx context.Context) error {
	var oldest int64
	success := c.outage.success
	for filter, page := c.firstLetters(); ; {
		letters, err := c.e.store.ListDeadLetters(ctx, filter, page)
		if err != nil {
			return err
		}
		for _, d := range letters {
			page.Cursor = d.Key
			if d.Key < success.Key && d.EventKey < success.EventKey { // outcomes are not recorded in order, so both count
				continue
			}
			c.failed[d.EventKey] = true
			if oldest == 0 || d.EventKey < oldest {
				oldest = d.EventKey
			}
		}
		if len(letters) < page.Limit || page.Cursor < success.EventKey || len(c.failed) > maxSkippedCount {
			break
		}
	}
	if oldest == 0 {
		return nil
	}
	if err := c.scan(ctx, "dead", oldest-1, func(ev *surehook.Event) bool { return c.failed[ev.Key] }); err != nil {
		return err
	}
	if len(c.failed) > maxSkippedCount {
		return errCountLimit
	}
	return nil
}

// firstLetters selects the first page of the dead letters up to the end of the outage.
func (c *outageCount) firstLetters() (surehook.DeadLetterFilter, surehook.Page) {
	filter := surehook.DeadLetterFilter{Endpoint: c.ep.Key}
	page := surehook.Page{Limit: 200}
	switch last := c.outage.keys().last; {
	case c.e.caps.Recovery == nil: // a custom store's dead letters may have keys of their own
		filter.Since = c.outage.success.CreatedAt.Truncate(time.Millisecond)
		filter.Until = c.outage.disabled[0].End.Add(clockSlack)
	case last < math.MaxInt64:
		page.Cursor = last + 1
	}
	return filter, page
}

// scan counts the selected events that have a replay status and follow a key.
func (c *outageCount) scan(ctx context.Context, status string, after int64, selected func(*surehook.Event) bool) error {
	filter := c.e.replayFilter(c.ep, ReplayRequest{Status: status})
	filter.Horizon = c.horizon
	filter.LastKey = c.outage.keys().last
	for {
		page, err := c.e.store.Replayable(ctx, c.ep.Key, filter, after, scanStep)
		if err != nil {
			return err
		}
		for _, ev := range page {
			after = ev.Key
			if ev.Key > filter.LastKey {
				return nil
			}
			if !selected(ev) {
				continue
			}
			if err := c.add(ctx, ev); err != nil {
				return err
			}
		}
		if len(page) < scanStep {
			return nil
		}
	}
}

func (c *outageCount) add(ctx context.Context, ev *surehook.Event) error {
	wanted, err := c.e.wantsInRange(ctx, c.ep, ev)
	switch {
	case err != nil:
		return err
	case !wanted:
		return nil
	case c.result.Events+c.result.Failed == maxSkippedCount:
		return errCountLimit
	case c.failed[ev.Key]:
		c.result.Failed++
	default:
		c.result.Events++
	}
	c.occurred = earliest(c.occurred, ev.OccurredAt)
	c.accepted = earliest(c.accepted, ev.Start())
	c.scheduled = c.scheduled || !ev.DeliverAt.IsZero()
	return nil
}

// coverUncounted widens the replay after counting stopped early.
func (c *outageCount) coverUncounted(ctx context.Context) error {
	c.result.More = true
	if c.failedCounted {
		return nil
	}
	oldest, err := c.e.store.Replayable(ctx, c.ep.Key, c.e.replayFilter(c.ep, ReplayRequest{Status: "dead"}), 0, 1)
	for _, ev := range oldest {
		c.accepted = earliest(c.accepted, ev.CreatedAt)
	}
	return err
}

// keyBefore returns a key below those of all events accepted at or after t, or 0 if t is zero.
func (e *Engine) keyBefore(ctx context.Context, ep *surehook.Endpoint, t time.Time) (int64, error) {
	if t.IsZero() {
		return 0, nil
	}
	// After the clock is set back, an event with an early time can follow later events, so
	// only the events whose times are known to ascend are searched.
	key, err := e.lastAcceptedBefore(ctx, t.Add(-clockSlack), e.jobs.checkpoints.OrderedUpTo())
	if err != nil {
		return 0, err
	}
	// For the same reason, that event can follow events that the endpoint skipped.
	periods, err := e.disabledPeriods(ctx, ep, t.Truncate(time.Millisecond))
	if err != nil {
		return 0, err
	}
	for _, p := range periods {
		if !p.Recovered {
			key = min(key, p.After)
		}
	}
	for {
		page, err := e.store.Replayable(ctx, ep.Key, surehook.ReplayFilter{Tenant: ep.Tenant, Partner: ep.Partner}, key, scanStep)
		if err != nil {
			return 0, err
		}
		for _, ev := range page {
			if !ev.CreatedAt.Before(t.Truncate(time.Millisecond)) {
				return key, nil
			}
			key = ev.Key
		}
		if len(page) < scanStep {
			return key, nil
		}
	}
}

// lastAcceptedBefore returns the highest key, up to maxKey, of an event that was accepted before t, or 0.
func (e *Engine) lastAcceptedBefore(ctx context.Context, t time.Time, maxKey int64) (int64, error) {
	page := surehook.Page{Limit: 1}
	if maxKey < math.MaxInt64 {
		page.Cursor = maxKey + 1
	}
	events, err := e.store.ListEvents(ctx, surehook.EventFilter{Until: t}, page)
	if err != nil || len(events) == 0 {
		return 0, err
	}
	return events[0].Key, nil
}
