package replay

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// Limits on counting undelivered events.
const (
	maxSkippedCount = 10_000
	maxSkippedTime  = 2 * time.Second
)

var errCountLimit = errors.New("too many events to count")

// Skipped is documented as engine.Skipped.
type Skipped struct {
	Events        int
	More          bool
	Since         time.Time
	Failed        int
	AcceptedSince time.Time
	LeftOut       surehook.LeftOut
	Status        string
}

// CountSkipped counts the events that an endpoint's last outage left undelivered.
func (fd *Finder) CountSkipped(ctx context.Context, ep *surehook.Endpoint) (Skipped, error) {
	o, err := fd.lastOutage(ctx, ep)
	if err != nil {
		return Skipped{}, fmt.Errorf("finding the last outage: %w", err)
	}
	if o == nil {
		return Skipped{}, nil
	}
	horizon, err := fd.recoveryHorizon(ctx, fd.StoreNow())
	if err != nil {
		return Skipped{}, err
	}
	s, err := fd.newSelector(ctx, ep)
	if err != nil {
		return Skipped{}, err
	}
	c := &outageCount{selector: s, outage: o, horizon: horizon, failed: map[int64]bool{}, occurred: o.firstDisabled(), accepted: o.firstDisabled()}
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
	c.result.Status = storage.ReplayUndelivered
	if ep.Pulled() || c.scheduled || c.result.More { // only missed finds a scheduled event by its delivery time
		c.result.Status = "missed"
	}
	return c.result, nil
}

// outageCount collects the events that an outage left undelivered.
type outageCount struct {
	*selector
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
	return c.scan(ctx, "missed", c.outage.keys().after, func(ev *surehook.Event) bool { return !c.failed[ev.Key] && c.outage.skips(ev.Key) })
}

// countFailed starts from the dead letters, because a delivery that was pending when the
// outage began can be much older than the outage. It also reads those since the outage,
// because a replay that fails replaces a dead letter with a new one.
func (c *outageCount) countFailed(ctx context.Context) error {
	var oldest int64
	success := c.outage.success
	filter := surehook.DeadLetterFilter{Endpoint: c.ep.Key}
	for page := (surehook.Page{Limit: 200}); ; {
		letters, err := c.finder.Store.ListDeadLetters(ctx, filter, page)
		if err != nil {
			return err
		}
		for _, d := range letters {
			page.Cursor = d.Key
			if !c.outage.countsAsFailed(d) {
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

// scan counts the selected events that have a replay status and follow a key.
func (c *outageCount) scan(ctx context.Context, status string, after int64, selected func(*surehook.Event) bool) error {
	filter := c.finder.filter(c.ep, Range{Status: status})
	filter.Horizon = c.horizon
	filter.LastKey = c.outage.keys().last
	for {
		page, err := c.finder.Store.Replayable(ctx, c.ep.Key, filter, after, scanStep)
		if err != nil {
			return err
		}
		last := len(page) < scanStep
		if !last {
			after = page[scanStep-1].Key
		}
		events, err := c.judge(ctx, slices.DeleteFunc(page, func(ev *surehook.Event) bool { return ev.Key > filter.LastKey || !selected(ev) }))
		if err != nil {
			return err
		}
		for _, ev := range events {
			if err := c.add(ctx, ev); err != nil {
				return err
			}
		}
		if last {
			return nil
		}
	}
}

func (c *outageCount) add(ctx context.Context, ev judged) error {
	counter := &c.result.Failed
	if !c.failed[ev.Key] {
		counter = &c.result.Events
		if meant, err := c.wantedThen(ctx, ev); err != nil || !meant {
			return err
		}
	}
	if c.result.Events+c.result.Failed == maxSkippedCount {
		return errCountLimit
	}
	*counter++
	c.result.LeftOut = c.result.LeftOut.Plus(ev.leftOut)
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
	oldest, err := c.finder.Store.Replayable(ctx, c.ep.Key, c.finder.filter(c.ep, Range{Status: "dead"}), 0, 1)
	for _, ev := range oldest {
		c.accepted = earliest(c.accepted, ev.CreatedAt)
	}
	return err
}
