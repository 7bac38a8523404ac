package clock_test

import (
	"context"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/core/system/clock"
	"github.com/surehook/surehook/internal/testkit"
)

const year = 365 * 24 * time.Hour

// machine has a wall clock that can step, and optionally a database whose clock can step too.
type machine struct {
	*clock.Guard
	ahead, databaseAhead, measured time.Duration
}

func newMachine(withDatabase bool) *machine {
	m := &machine{}
	opt := clock.Options{Wall: func() time.Time { return time.Now().Add(m.ahead) }}
	if withDatabase {
		opt.Database = m
	}
	m.Guard = clock.NewGuard(opt)
	return m
}

func (m *machine) ClockOffset() time.Duration { return m.measured }

func (m *machine) MeasureClock(context.Context) error {
	m.measured = -m.databaseAhead
	return nil
}

func (m *machine) expectAfter(t *testing.T, wait time.Duration, trusted bool) {
	t.Helper()
	<-time.After(wait)
	if r := m.Read(); r.Trusted() != trusted {
		t.Fatalf("got the doubt %q, want trusted=%v", r.Doubt, trusted)
	}
}

func TestStepIsDoubtedUntilTheClockHasSettled(t *testing.T) {
	for _, step := range []time.Duration{time.Minute, -time.Minute, year, -year} {
		testkit.Bubble(t, func(t *testing.T) {
			m := newMachine(false)
			m.expectAfter(t, 40*24*time.Hour, true)
			m.ahead = step
			m.expectAfter(t, 0, false)
			m.expectAfter(t, time.Minute, false)
			if earliest := m.Read().Earliest(); earliest.IsZero() || earliest.After(time.Now()) {
				t.Errorf("the earliest time is %v at %v", earliest, time.Now())
			}
			m.ahead = 0 // the correction is another step
			m.expectAfter(t, 0, false)
			m.expectAfter(t, clock.Settle-time.Second, false)
			m.expectAfter(t, time.Second, true)
			if r := m.Read(); r.Steps != 2 || r.Uptime != clock.Settle {
				t.Errorf("got %+v", r)
			}
		})
	}
}

func TestPauseBetweenReadingTheTwoClocksIsNoStep(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		var pause time.Duration
		guard := clock.NewGuard(clock.Options{Wall: func() time.Time {
			wall := time.Now()
			<-time.After(pause)
			pause = 0
			return wall
		}})
		pause = time.Hour
		if r := guard.Read(); !r.Trusted() || r.Steps != 0 {
			t.Errorf("got the doubt %q after %d steps, want a trusted clock", r.Doubt, r.Steps)
		}
	})
}

func TestSmallStepsAddUpButSlowDriftDoesNot(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		m := newMachine(false)
		for range 1000 {
			m.ahead += time.Second
			m.expectAfter(t, 10*time.Minute, true)
		}
		for range 8 {
			m.ahead += 10 * time.Second
			m.Read()
		}
		m.expectAfter(t, 0, false)
	})
}

func TestStartAfterAGap(t *testing.T) {
	for _, c := range []struct {
		gap               time.Duration
		database, trusted bool
	}{{10 * time.Minute, false, true}, {2 * time.Hour, false, false}, {-year, false, false}, {year, true, true}, {-year, true, false}} {
		testkit.Bubble(t, func(t *testing.T) {
			m := newMachine(c.database)
			m.Start(time.Now().Add(-c.gap), false)
			m.expectAfter(t, 0, c.trusted)
			m.expectAfter(t, clock.Settle, true)
		})
	}
}

func TestDisagreementWithTheDatabaseIsDoubtedWhileItLasts(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		m := newMachine(true)
		m.databaseAhead = year
		if r, err := m.Verify(t.Context()); err != nil || r.Doubt != "the clock is 365 days behind the database's" {
			t.Fatalf("got %+v, %v", r, err)
		}
		m.expectAfter(t, 10*clock.Settle, false)
		m.databaseAhead = 0
		if r, err := m.Verify(t.Context()); err != nil || !r.Trusted() || r.Uptime != 0 {
			t.Fatalf("got %+v, %v", r, err)
		}
	})
}

func TestPacedTimeGainsOnlyOnATrustedClock(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		m := newMachine(false)
		expectLag := func(want time.Duration) {
			t.Helper()
			if got := m.Read().Lag(); got != want {
				t.Fatalf("the lag is %v, want %v", got, want)
			}
		}
		expectLag(0)
		m.ahead = year
		expectLag(year)
		m.expectAfter(t, clock.Settle-time.Second, false)
		expectLag(year)
		m.expectAfter(t, time.Hour, true)
		expectLag(year - (clock.CatchUp-1)*time.Hour)
		m.expectAfter(t, year, true)
		expectLag(0)

		m.ahead = 0
		expectLag(0)
		m.ahead = year
		expectLag(0)
	})
}
