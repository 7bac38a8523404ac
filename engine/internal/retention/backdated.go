package retention

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/system/clock"
)

const backdatedSetting = "backdated_events"

// backdated describes events that were stored while the store's clock was behind.
type backdated struct {
	From time.Time `json:"from"` // their stored times lie between From and To
	To   time.Time `json:"to"`
	// Accepted is the latest time at which any of them was really accepted.
	Accepted time.Time `json:"accepted"`
}

// kept reports whether the events are really too young for a cutoff of retention.
func (b backdated) kept(cutoff time.Time) bool { return b.Accepted.After(cutoff) }

// before returns a cutoff that does not reach the events, if they are really too young for the given one.
func (b backdated) before(cutoff time.Time) time.Time {
	if b.kept(cutoff) && b.From.Before(cutoff) {
		return b.From
	}
	return cutoff
}

func (b backdated) covers(stored, accepted time.Time) bool {
	return stored.After(b.From) && stored.Before(b.To) && accepted.Before(b.Accepted)
}

// including returns b widened to the events that are accepted within an hour of now.
func (b backdated) including(stored, now time.Time) backdated {
	wider := backdated{From: stored.Add(-time.Hour), To: stored.Add(time.Hour), Accepted: now.Add(time.Hour)}
	if b.Accepted.IsZero() {
		return wider
	}
	if b.From.Before(wider.From) {
		wider.From = b.From
	}
	if b.To.After(wider.To) {
		wider.To = b.To
	}
	return wider
}

// NoteAccepted takes the time that the store has just given to an event. It
// records the event as backdated if that time is well before the expected one.
func (c *Checkpoints) NoteAccepted(ctx context.Context, stored time.Time) error {
	r := c.opt.Clock.Read()
	if cmp.Or(r.Expected, r.Now).Sub(stored) <= clock.LongGap {
		return nil
	}
	now := r.Expected
	if r.Now.After(now) { // Expected leaves out downtime before the start
		now = r.Now
	}
	if noted := c.noted.Load(); noted != nil && noted.covers(stored, now) {
		return nil
	}
	known, err := c.backdated(ctx)
	if err != nil {
		return err
	}
	return c.saveBackdated(ctx, known.including(stored, now))
}

// Backdating returns how much too old an event can appear if it was really accepted after a time.
func (c *Checkpoints) Backdating(ctx context.Context, after time.Time) (time.Duration, error) {
	b, err := c.backdated(ctx)
	if err != nil || !b.kept(after) {
		return 0, err
	}
	return b.Accepted.Sub(b.From), nil
}

// uncorrected returns the events that retention must step around. SQLite corrects their
// times once the clock is trusted, but PostgreSQL's are part of the keys.
func (c *Checkpoints) uncorrected(ctx context.Context) (backdated, error) {
	if c.opt.Timestamps != nil && c.Reliable() {
		return backdated{}, nil
	}
	return c.backdated(ctx)
}

// clampBackdated corrects a record that a node wrote while its own clock was ahead.
func (c *Checkpoints) clampBackdated(ctx context.Context, now time.Time) error {
	b, err := c.backdated(ctx)
	if err != nil {
		return err
	}
	latest := now.Add(time.Hour)
	if !b.Accepted.After(latest) {
		return nil
	}
	b.Accepted = latest
	return c.saveBackdated(ctx, b)
}

func (c *Checkpoints) saveBackdated(ctx context.Context, b backdated) error {
	text, err := json.Marshal(b)
	if err != nil {
		return err
	}
	if _, err := c.opt.Store.PutSetting(ctx, backdatedSetting, text, true); err != nil {
		return err
	}
	c.noted.Store(&b)
	return nil
}

// backdated returns a zero value if no event has been backdated.
func (c *Checkpoints) backdated(ctx context.Context) (b backdated, err error) {
	text, err := c.opt.Store.Setting(ctx, backdatedSetting)
	if surehook.CodeOf(err) == surehook.NotFound {
		return b, nil
	}
	if err != nil {
		return b, err
	}
	err = json.Unmarshal(text, &b)
	return b, err
}
