// Package clock decides whether a node may act on an age that it computes from the wall
// clock. See docs/adr/0039-clocks.md.
package clock

import (
	"context"
	"fmt"
	"sync"
	"time"
)

const (
	// Tolerance is the largest step, or difference from the database's clock, that is ignored.
	Tolerance = 30 * time.Second
	// Settle is how long the wall clock must keep pace with the monotonic clock to be trusted again.
	Settle = 30 * time.Minute
	// LongGap is the time without a running node that counts as downtime. After it, a
	// starting process cannot tell downtime from a wrong clock.
	LongGap = time.Hour
	// CatchUp is how many times as fast as the monotonic clock Reading.Paced can advance. A higher
	// value leaves less time to correct a clock. With a lower one, a machine that runs
	// only in working hours would fall behind for good.
	CatchUp = 4

	// driftWindow is the longest period over which small differences add up to a step.
	// Some systems correct drift only in the wall clock.
	driftWindow = time.Hour

	// A reading of both clocks that takes longer than maxReadingTime is repeated, up to maxReadings in all.
	maxReadingTime = time.Second
	maxReadings    = 3
)

// Database is a clock that several nodes share.
type Database interface {
	// ClockOffset reports how far time.Now was ahead of the database at the last measurement.
	ClockOffset() time.Duration
	// MeasureClock updates ClockOffset.
	MeasureClock(ctx context.Context) error
}

// Options are the clocks that a Guard compares.
type Options struct {
	Wall      func() time.Time // its monotonic reading is ignored
	Monotonic func() time.Time // nil means time.Now
	Database  Database         // nil if the store has no clock of its own
}

// Reading is the wall clock's time, with the guard's opinion of it.
type Reading struct {
	Now time.Time
	// Doubt explains why Now must not be used to delete or disable anything. It is empty
	// if the clock is trusted.
	Doubt string
	// Disagrees says that Now differs from the database's clock.
	Disagrees bool
	// Expected is the last trusted time plus the monotonic time since, and so Now if the
	// clock is trusted. It is zero if the clock has never been trusted.
	Expected time.Time
	// Paced is the time from which retention counts ages. It is never after Now, and never jumps ahead:
	// after downtime or a step, it catches up with a trusted clock at CatchUp times the normal speed.
	// It is zero if the clock has never been trusted.
	Paced time.Time
	// Uptime is the monotonic time since the start, the last step or the last interruption.
	Uptime time.Duration
	// Steps counts the steps and long gaps that the guard has seen.
	Steps int64
}

// Trusted reports whether Now may be used to delete or disable for age.
func (r Reading) Trusted() bool { return r.Doubt == "" }

// Lag returns how far Paced is behind Now.
func (r Reading) Lag() time.Duration { return r.Now.Sub(r.Paced) }

// Earliest returns a time that has certainly passed, or zero if none is known.
func (r Reading) Earliest() time.Time {
	if r.Expected.Before(r.Now) {
		return r.Expected
	}
	return r.Now
}

// instant is a simultaneous reading of both clocks.
type instant struct{ wall, monotonic time.Time }

// wallAt extrapolates the wall clock to a monotonic time.
func (i instant) wallAt(monotonic time.Time) time.Time { return i.wall.Add(monotonic.Sub(i.monotonic)) }

// Guard detects steps of the wall clock. It is safe for concurrent use. Every call reads
// the clocks, so a step is noticed before the caller can act on it.
type Guard struct {
	opt Options

	mu      sync.Mutex
	anchor  instant   // steps are measured from here
	trusted instant   // the last trusted reading; zero if there is none
	paced   instant   // the latest Reading.Paced, which a step back does not lower
	upSince time.Time // monotonic
	settled time.Time // monotonic: when the last step stops causing doubt
	step    string    // describes that step
	steps   int64
}

// NewGuard returns a guard that trusts the clock until it has a reason not to.
func NewGuard(opt Options) *Guard {
	if opt.Monotonic == nil {
		opt.Monotonic = time.Now
	}
	g := &Guard{opt: opt}
	g.anchor = g.now()
	g.upSince = g.anchor.monotonic
	return g
}

// now reads the clocks again if the process was suspended between the two, because the
// pause would look like a step.
func (g *Guard) now() instant {
	var now instant
	for range maxReadings {
		before := g.opt.Monotonic()
		now = instant{wall: g.opt.Wall().Round(0), monotonic: g.opt.Monotonic()}
		if now.monotonic.Sub(before) <= maxReadingTime {
			break
		}
	}
	return now
}

// Start gives the guard the last trusted time of an earlier process, or zero for a new
// store. A long gap counts as a step. A database can confirm that a gap was downtime, unless
// time has run backward, or an earlier process saw the database's clock step.
func (g *Guard) Start(last time.Time, stepSeen bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := g.now()
	g.upSince = now.monotonic
	if last.IsZero() {
		return
	}
	g.trusted = instant{wall: last, monotonic: now.monotonic}
	gap := now.wall.Sub(last)
	hasWitness := g.opt.Database != nil && !stepSeen
	if hasWitness && gap > 0 {
		return
	}
	if gap.Abs() > LongGap {
		g.stepped(now, "the clock at startup was "+distance(gap)+" the store's last trusted time")
	}
}

// SetPaced makes Reading.Paced continue from a time, or from the next trusted time if that is zero.
func (g *Guard) SetPaced(from time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.paced = instant{wall: from, monotonic: g.opt.Monotonic()}
}

// pace advances Reading.Paced, and returns it.
func (g *Guard) pace(now instant, trusted bool) time.Time {
	if g.paced.wall.IsZero() {
		if trusted {
			g.paced = now
		}
		return g.paced.wall
	}
	elapsed := now.monotonic.Sub(g.paced.monotonic)
	if trusted {
		elapsed *= CatchUp
	}
	paced := g.paced.wall.Add(elapsed)
	if paced.After(now.wall) {
		paced = now.wall
	}
	g.paced.monotonic = now.monotonic
	if paced.After(g.paced.wall) {
		g.paced.wall = paced
	}
	return paced
}

// Interrupted restarts Reading.Uptime, because the node could not reach its store.
func (g *Guard) Interrupted() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.upSince = g.opt.Monotonic()
}

// Read checks the clocks without any I/O.
func (g *Guard) Read() Reading {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := g.now()
	if step := now.wall.Sub(g.anchor.wallAt(now.monotonic)); step.Abs() > Tolerance {
		g.stepped(now, "the clock stepped to "+distance(step)+" the expected time")
	}
	if now.monotonic.Sub(g.anchor.monotonic) > driftWindow {
		g.anchor = now
	}
	r := Reading{Now: now.wall, Steps: g.steps}
	if now.monotonic.Before(g.settled) {
		r.Doubt = g.step
	}
	if offset := g.offset(now.wall); offset.Abs() > Tolerance {
		r.Doubt = "the clock is " + distance(offset) + " the database's"
		r.Disagrees = true
		g.upSince = now.monotonic
	}
	if r.Trusted() {
		g.trusted = now
	}
	if !g.trusted.wall.IsZero() {
		r.Expected = g.trusted.wallAt(now.monotonic)
	}
	r.Paced = g.pace(now, r.Trusted())
	r.Uptime = now.monotonic.Sub(g.upSince)
	return r
}

// Verify is Read after a new comparison with the database. Call it before a statement that
// deletes by the database's clock, which may have stepped since the last comparison.
func (g *Guard) Verify(ctx context.Context) (Reading, error) {
	if g.opt.Database != nil {
		if err := g.opt.Database.MeasureClock(ctx); err != nil {
			return Reading{}, err
		}
	}
	return g.Read(), nil
}

func (g *Guard) stepped(now instant, description string) {
	g.anchor = now
	g.upSince = now.monotonic
	g.settled = now.monotonic.Add(Settle)
	g.step = description
	g.steps++
}

// offset returns how far the wall clock is ahead of the database's.
func (g *Guard) offset(wall time.Time) time.Duration {
	if g.opt.Database == nil {
		return 0
	}
	return time.Until(wall) + g.opt.Database.ClockOffset()
}

// distance describes a difference between two clocks, up to the name of the second.
func distance(d time.Duration) string {
	direction := "ahead of"
	if d < 0 {
		direction = "behind"
	}
	const day = 24 * time.Hour
	if d.Abs() >= 2*day {
		return fmt.Sprintf("%d days %s", d.Abs().Round(day)/day, direction)
	}
	return fmt.Sprintf("%v %s", d.Abs().Round(time.Second), direction)
}
