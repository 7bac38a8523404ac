package retention

import (
	"context"
	"encoding/json"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/clock"
)

const backdatedSetting = "backdated_events"

// backdated describes events that a database stored while its clock was behind. Their
// times are part of their keys and cannot be corrected, so retention steps around them.
type backdated struct {
	From time.Time `json:"from"` // their stored times lie between From and To
	To   time.Time `json:"to"`
	// Accepted is the latest time at which any of them was really accepted.
	Accepted time.Time `json:"accepted"`
}

// kept reports whether the events are really too young for a cutoff of retention.
func (b backdated) kept(cutoff time.Time) bool { return b.Accepted.After(cutoff) }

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

// NoteAccepted takes the time that a cluster's database has just given to an event. It
// records the event as backdated if that time is well before the expected one.
func (c *Checkpoints) NoteAccepted(ctx context.Context, stored time.Time) error {
	now := c.opt.Clock.Read().Expected
	if now.Sub(stored) <= clock.LongGap {
		return nil
	}
	if noted := c.noted.Load(); noted != nil && noted.covers(stored, now) {
		return nil
	}
	known, err := c.backdated(ctx)
	if err != nil {
		return err
	}
	known = known.including(stored, now)
	text, err := json.Marshal(known)
	if err != nil {
		return err
	}
	if _, err := c.opt.Store.PutSetting(ctx, backdatedSetting, text, true); err != nil {
		return err
	}
	c.noted.Store(&known)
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
