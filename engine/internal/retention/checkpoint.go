package retention

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/clock"
)

const (
	checkpointSetting = "clock_checkpoint"
	checkpointEvery   = 5 * time.Minute

	// allEvents is the Event of a checkpoint that says nothing about the times of earlier events.
	allEvents = -1
)

// checkpoint is the last moment at which a node delivered and trusted its clock. A node
// that doubts its clock writes none, so restarting it does not make the clock trusted.
type checkpoint struct {
	At time.Time `json:"at"`
	// Event is the key of the newest event at that moment, or allEvents.
	Event int64 `json:"event"`
	// Stepped says that the store's clock has stepped since, so later events may have wrong times.
	Stepped bool `json:"stepped,omitempty"`
	// Paced is the latest clock.Reading.Paced. Earlier releases do not write it.
	Paced time.Time `json:"paced,omitzero"`
}

// paced returns the time from which retention continues.
func (c checkpoint) paced() time.Time { return cmp.Or(c.Paced, c.At) }

// checkpointStore is the part of a store that Checkpoints needs.
type checkpointStore interface {
	Setting(ctx context.Context, name string) ([]byte, error)
	PutSetting(ctx context.Context, name string, value []byte, overwrite bool) ([]byte, error)
	Tenant(ctx context.Context, id string) (*surehook.Tenant, error)
	ListEvents(ctx context.Context, f surehook.EventFilter, p surehook.Page) ([]*surehook.Event, error)
}

// CheckpointOptions are the dependencies of Checkpoints.
type CheckpointOptions struct {
	Store      checkpointStore
	Timestamps storage.Timestamps // nil if the store cannot correct its times
	Clock      *clock.Guard
	Delivers   bool
}

// Checkpoints keeps the store's record of trusted time, which reveals downtime and wrong timestamps.
type Checkpoints struct {
	opt   CheckpointOptions
	noted atomic.Pointer[backdated] // as this node last stored it

	mu      sync.Mutex
	last    checkpoint
	checked int64 // the clock.Reading.Steps up to which stored times are correct; -1 at first
}

// NewCheckpoints returns Checkpoints that have not read the store yet.
func NewCheckpoints(opt CheckpointOptions) *Checkpoints { return &Checkpoints{opt: opt, checked: -1} }

// Start tells the clock guard the store's last trusted time, and how far retention has come.
func (c *Checkpoints) Start(ctx context.Context) error {
	last, err := c.load(ctx)
	if err != nil {
		return fmt.Errorf("reading the store's last trusted time: %w", err)
	}
	c.opt.Clock.Start(last.At, last.Stepped && last.Event != allEvents)
	c.opt.Clock.SetPaced(last.paced())
	c.mu.Lock()
	c.last = last
	c.mu.Unlock()
	if c.opt.Timestamps != nil {
		c.opt.Timestamps.LimitBisection(c.OrderedUpTo)
	}
	if last.Event == allEvents {
		// Later events must not replace a time that was taken from the newest event. A
		// full disk must not prevent the start, and Advance repeats the write.
		_ = c.save(ctx, last, false)
	}
	return nil
}

// load falls back on the time of the newest event, for a store that an earlier release wrote, or a damaged checkpoint.
func (c *Checkpoints) load(ctx context.Context) (checkpoint, error) {
	var last checkpoint
	text, err := c.opt.Store.Setting(ctx, checkpointSetting)
	if err != nil && surehook.CodeOf(err) != surehook.NotFound {
		return last, err
	}
	if json.Unmarshal(text, &last) == nil {
		return last, nil
	}
	last = checkpoint{}
	newest, err := c.newestEvent(ctx)
	if err != nil || newest.Key == 0 {
		return last, err
	}
	return checkpoint{At: newest.CreatedAt, Event: allEvents, Stepped: true}, nil
}

// newestEvent returns a zero event if the store has none.
func (c *Checkpoints) newestEvent(ctx context.Context) (surehook.Event, error) {
	events, err := c.opt.Store.ListEvents(ctx, surehook.EventFilter{}, surehook.Page{Limit: 1})
	if err != nil || len(events) == 0 {
		return surehook.Event{}, err
	}
	return *events[0], nil
}

func (c *Checkpoints) save(ctx context.Context, point checkpoint, overwrite bool) error {
	text, err := json.Marshal(point)
	if err != nil {
		return err
	}
	_, err = c.opt.Store.PutSetting(ctx, checkpointSetting, text, overwrite)
	return err
}

// Advance corrects the times that a wrong clock has left, and writes a new checkpoint if
// one is due. While the clock is in doubt, it only notes that. Only the leader calls it.
func (c *Checkpoints) Advance(ctx context.Context) error {
	last, err := c.load(ctx)
	if err != nil {
		return err
	}
	newest, err := c.newestEvent(ctx)
	if err != nil {
		return err
	}
	r, err := c.opt.Clock.Verify(ctx)
	if err != nil {
		return err
	}
	if !r.Trusted() {
		return c.noteStep(ctx, last, r)
	}
	stepped := last.Stepped || r.Steps > 0 && !c.hasChecked(r)
	if stepped {
		if err := c.correct(ctx, last, newest.Key, r.Now); err != nil {
			return err
		}
	}
	if err := c.clampBackdated(ctx, r.Now); err != nil {
		return err
	}
	next := checkpoint{At: r.Now, Event: newest.Key, Paced: r.Paced}
	if last.paced().After(r.Paced) { // the clock is behind, or another node has come further
		next.Paced = last.paced()
	}
	c.mu.Lock()
	c.last = next
	c.checked = r.Steps
	c.mu.Unlock()
	if !c.opt.Delivers {
		if last.At.IsZero() || last.Event == allEvents {
			return c.save(ctx, next, false) // the time until a node delivers counts as downtime
		}
		return nil
	}
	catchingUp := r.Lag() > clock.LongGap
	if !stepped && !catchingUp && r.Now.Sub(last.At).Abs() < checkpointEvery {
		return nil
	}
	if err := c.save(ctx, next, true); err != nil || !catchingUp || newest.Key == 0 {
		return err
	}
	return c.skipEmptyTime(ctx, r)
}

// skipEmptyTime halves the lag if no event is that old, which deletes none. Otherwise a store
// that was created while the clock showed 1970 would need years to catch up.
func (c *Checkpoints) skipEmptyTime(ctx context.Context, r clock.Reading) error {
	halfway := r.Paced.Add(r.Lag() / 2)
	older, err := c.opt.Store.ListEvents(ctx, surehook.EventFilter{Until: halfway}, surehook.Page{Limit: 1})
	if err == nil && len(older) == 0 {
		c.opt.Clock.SetPaced(halfway)
	}
	return err
}

// noteStep passes a step of the store's clock on to later processes, which cannot detect it.
func (c *Checkpoints) noteStep(ctx context.Context, last checkpoint, r clock.Reading) error {
	if last.Stepped {
		return nil
	}
	databaseAhead := !r.Disagrees && r.Now.Sub(r.Expected) > clock.LongGap
	if c.opt.Timestamps == nil && !databaseAhead {
		return nil // perhaps only this node's clock is wrong
	}
	last.Stepped = true
	return c.save(ctx, last, true)
}

// correct checks the events between a checkpoint and the event with the key newest.
func (c *Checkpoints) correct(ctx context.Context, last checkpoint, newest int64, now time.Time) error {
	if c.opt.Timestamps == nil {
		return nil
	}
	todo := storage.TimeCorrection{Last: newest, NotAfter: now.Add(clock.Tolerance), Next: now}
	// A checkpoint in the future was written by a clock that stayed wrong.
	if last.Event != allEvents && last.At.Before(todo.NotAfter) {
		todo.After = last.Event
		todo.NotBefore = last.At.Add(-clock.Tolerance)
	}
	return repeat(ctx, func() (bool, error) {
		err := c.opt.Timestamps.CorrectTimes(ctx, &todo)
		return todo.Last > todo.After, err
	})
}

// Reliable reports whether the clock is trusted, and Advance has corrected the stored times since it last stepped.
func (c *Checkpoints) Reliable() bool {
	r := c.opt.Clock.Read()
	return r.Trusted() && c.hasChecked(r)
}

// hasChecked reports whether Advance has run since the clock last stepped.
func (c *Checkpoints) hasChecked(r clock.Reading) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.checked == r.Steps
}

// OrderedUpTo returns the key up to which the events' times ascend with their keys. It is
// math.MaxInt64, except between a step of the clock and the correction of the times.
func (c *Checkpoints) OrderedUpTo() int64 {
	steps := c.opt.Clock.Read().Steps
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.opt.Timestamps == nil || c.last.Event == allEvents {
		return math.MaxInt64
	}
	if c.last.Stepped || steps > max(c.checked, 0) {
		return c.last.Event
	}
	return math.MaxInt64
}
