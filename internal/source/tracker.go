package source

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/background"
	"github.com/surehook/surehook/internal/core/system/clock"
)

const (
	flushInterval     = time.Second
	heartbeatInterval = 10 * time.Second // of a report without changes
	nodeTimeout       = 3 * heartbeatInterval
	expiryInterval    = 10 * time.Minute
	stopTimeout       = 3 * time.Second // an unreachable store must not use up the shutdown grace
	keepNodes         = time.Hour
	// keepSources is how long a source stays listed after its last node has stopped. An outbox
	// source stays until it is retired, and any source while it has only copies of refused messages.
	keepSources = MaxRefusalAge
)

// TrackerOptions configures a Tracker.
type TrackerOptions struct {
	Sources  []Config
	Store    storage.Sources
	Shared   bool                 // whether other nodes can use the store
	Retain   func() time.Duration // of events, which refusals that expire do not outlast; 0 or a nil function is forever
	Clock    *clock.Guard         // nothing expires while it is in doubt; nil trusts the clock
	Restored func() bool          // whether the store is paused after a restore; nil is never
	Logger   *slog.Logger
	Trigger  background.Trigger // optional; lets a test request a run
}

// Tracker shares the status of this node's sources through the store, and reads that of all nodes.
type Tracker struct {
	opt      TrackerOptions
	node     string
	statuses map[string]*Status
	stored   map[string]storage.SourceReport // the last successful reports

	silences atomic.Pointer[map[string]silence] // by source; a stored map is never changed

	cancel context.CancelFunc
	done   chan struct{}
}

// NewTracker returns a tracker that writes no status before Start.
func NewTracker(opt TrackerOptions) *Tracker {
	t := &Tracker{
		opt:      opt,
		node:     rand.Text(),
		statuses: make(map[string]*Status, len(opt.Sources)),
		stored:   map[string]storage.SourceReport{},
	}
	host, _ := os.Hostname() // the name is only displayed
	for _, c := range opt.Sources {
		s := NewStatus()
		s.store = opt.Store
		s.report.SourceID = storage.SourceID{Name: c.Name, Type: c.Type, Tenant: c.Tenant}
		s.report.Watched = c.Type == TypeOutbox
		s.report.Node.Source = c.Name
		s.report.Node.ID = t.node
		s.report.Node.Name = storable(host)
		t.statuses[c.Name] = s
	}
	return t
}

// Statuses returns the status of each of this node's sources, by name. The map must not be changed.
func (t *Tracker) Statuses() map[string]*Status { return t.statuses }

// Start reports in the background until Stop. A node without sources runs it too, to
// expire the rows of sources that were removed, and to notice an outbox table that no node reads.
func (t *Tracker) Start(ctx context.Context) {
	ctx, t.cancel = context.WithCancel(context.WithoutCancel(ctx))
	t.done = make(chan struct{})
	go t.run(ctx)
}

// Stop stores the last counts, and removes this node from its sources. Stop the sources first.
func (t *Tracker) Stop(ctx context.Context) {
	t.cancel()
	select {
	case <-t.done:
	case <-ctx.Done():
	case <-time.After(stopTimeout):
	}
}

func (t *Tracker) flushLast(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	for _, s := range t.statuses {
		s.Set(Stopped, nil)
	}
	if err := t.flush(ctx, false); err != nil {
		t.opt.Logger.Warn("cannot store the last counts of sources", "error", err)
	}
}

// expire deletes old statuses and refused messages.
func (t *Tracker) expire(ctx context.Context) error {
	var lag time.Duration
	if t.opt.Clock != nil {
		r, err := t.opt.Clock.Verify(ctx)
		if err != nil || !r.Trusted() {
			return err
		}
		lag = r.Lag()
	}
	return t.opt.Store.ExpireSources(ctx, storage.SourceRetention{Sources: keepSources + lag, Nodes: keepNodes, Refusals: t.refusalAge() + lag})
}

func (t *Tracker) run(ctx context.Context) {
	defer close(t.done)
	defer t.flushLast(ctx)
	interval := flushInterval
	if len(t.statuses) == 0 {
		interval = heartbeatInterval
	}
	tick := time.NewTicker(interval)
	defer tick.Stop()
	var heartbeat, expiry schedule
	var request background.Request
	for failing := false; ; {
		beat := heartbeat.due(heartbeatInterval)
		err := t.flush(ctx, beat)
		if err == nil && expiry.due(expiryInterval) { // after the flush, which renews this node's sources
			err = t.expire(ctx)
		}
		if err == nil && beat {
			err = t.measure(ctx)
		}
		if beat {
			err = cmp.Or(err, t.watch(ctx, time.Now()))
		}
		if err != nil && !failing && ctx.Err() == nil {
			t.opt.Logger.Warn("cannot store the status of sources; retrying", "error", err)
		}
		failing = err != nil
		request.Finish(err)
		request = nil
		select {
		case request = <-t.opt.Trigger:
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// schedule spaces the runs of a task. The first is due at once.
type schedule struct{ last time.Time }

func (s *schedule) due(interval time.Duration) bool {
	if time.Since(s.last) < interval-flushInterval/2 { // ticks are not exact
		return false
	}
	s.last = time.Now()
	return true
}

// flush stores the statuses that have changed, or all of them, in one transaction.
func (t *Tracker) flush(ctx context.Context, all bool) error {
	var reports []storage.SourceReport
	for name, s := range t.statuses {
		if r := s.snapshot(); all || r != t.stored[name] {
			reports = append(reports, r)
		}
	}
	if len(reports) == 0 {
		return nil
	}
	if err := t.opt.Store.ReportSources(ctx, reports); err != nil {
		return err
	}
	for _, r := range reports {
		r.Reported = r.Node.Counts
		t.stored[r.Name] = r
		t.statuses[r.Name].markReported(r.Reported)
	}
	return nil
}

// Refusals returns a page of a source's refusals, newest first.
func (t *Tracker) Refusals(ctx context.Context, name string, p surehook.Page) ([]storage.SourceRefusal, error) {
	refusals, err := t.opt.Store.Refusals(ctx, name, t.refusalAge(), p)
	if err != nil {
		return nil, fmt.Errorf("reading refused messages: %w", err)
	}
	return refusals, nil
}

// RefusalIDs returns the digests of all of a source's refusals, oldest first.
func (t *Tracker) RefusalIDs(ctx context.Context, name string) ([]string, error) {
	digests, err := t.opt.Store.RefusalDigests(ctx, name, t.refusalAge())
	if err != nil {
		return nil, fmt.Errorf("reading refused messages: %w", err)
	}
	return digests, nil
}

// Refusal returns all that is kept of a refusal. The error has the code NotFound if it is not listed.
func (t *Tracker) Refusal(ctx context.Context, name, digest string) (*storage.SourceRefusal, error) {
	r, err := t.opt.Store.Refusal(ctx, name, digest, t.refusalAge())
	if err != nil {
		return nil, fmt.Errorf("reading a refused message: %w", err)
	}
	return r, nil
}

// Erasures returns the tenants and identities that were erased after a source refused messages.
func (t *Tracker) Erasures(ctx context.Context, name string) (storage.Erasures, error) {
	erased, err := t.opt.Store.SourceErasures(ctx, name)
	if err != nil {
		return nil, fmt.Errorf("reading the erasures: %w", err)
	}
	return erased, nil
}

// RemoveRefusals takes messages off a source's list, by their digests.
func (t *Tracker) RemoveRefusals(ctx context.Context, name string, digests []string) error {
	if err := t.opt.Store.RemoveRefusals(ctx, name, digests); err != nil {
		return fmt.Errorf("removing reprocessed messages from the list: %w", err)
	}
	return nil
}

// DiscardRefusals is RemoveRefusals for an operator. It returns how many messages it deleted.
func (t *Tracker) DiscardRefusals(ctx context.Context, name string, digests []string, a *surehook.AuditEntry) (int64, error) {
	deleted, err := t.opt.Store.DiscardRefusals(ctx, name, digests, a)
	if err != nil {
		return 0, fmt.Errorf("discarding refused messages: %w", err)
	}
	return deleted, nil
}

// Config returns the settings of one of this node's sources.
func (t *Tracker) Config(name string) (Config, bool) {
	for _, c := range t.opt.Sources {
		if c.Name == name {
			return c, true
		}
	}
	return Config{}, false
}

// refusalAge returns how long refused messages are kept, unless they are only copies.
func (t *Tracker) refusalAge() time.Duration {
	if t.opt.Retain == nil {
		return MaxRefusalAge
	}
	return min(MaxRefusalAge, cmp.Or(t.opt.Retain(), MaxRefusalAge))
}
