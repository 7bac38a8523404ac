package broker

import (
	"fmt"
	"hash/maphash"
	"time"

	"github.com/surehook/surehook/internal/source"
)

const (
	// refusingAfter is the number of refusals in a run from which the source is blocked.
	refusingAfter = 10
	// A run ends when recoveredAfter messages in a row are stored, or when more than
	// storedPerRefusal are stored for each of its refusals.
	recoveredAfter   = 10
	storedPerRefusal = 2
	// runExpiry ends the run of an idle source, unless messages are kept in the broker.
	runExpiry = time.Hour
	// overflowAfter is the number of refusals that a working transform is not expected to exceed.
	overflowAfter = 1000
	// overflowPeriod is the time in which a transform must fail for more than overflowAfter
	// messages to make the source blocked, and for which it then stays so.
	overflowPeriod = time.Hour
)

// tally describes some refusals.
type tally struct {
	refused  int
	first    string // the position of the first
	firstAt  time.Time
	latest   error
	latestAt time.Time
}

func (t *tally) add(m *Message, now time.Time) {
	if t.refused == 0 {
		t.first = m.Position
		t.firstAt = now
	}
	t.refused++
	t.latest = m.Refusal
	t.latestAt = now
}

func (t *tally) overflows() bool { return t.refused > overflowAfter }

func (t *tally) describe() error {
	err := fmt.Errorf("%d messages were refused, from %s on; the last because %w", t.refused, t.first, t.latest)
	return source.WithReason(source.ReasonOf(t.latest, source.ReasonMessages), err)
}

// refusalRun is a stretch of messages of which many are refused.
type refusalRun struct {
	tally
	stored    int
	storedRow int             // since the latest refusal
	seen      map[uint64]bool // its first messages, because SQS delivers a refused one again
}

// refusalWatch tells occasional bad messages from a mistake in a source's settings, such
// as a typo in its transform. It decides whether the source is blocked, and whether refused
// messages stay in the broker.
type refusalWatch struct {
	transforms bool // the source has a transform
	proven     bool // a message was stored since the start
	seed       maphash.Seed
	run        refusalRun
	// A transform can also fail for only one kind of message, which makes no long run.
	transformFailures tally
	overflowEnds      time.Time
}

func newRefusalWatch(c *source.Config) *refusalWatch {
	return &refusalWatch{transforms: c.Transform != nil, seed: maphash.MakeSeed()}
}

// observe takes the results of a batch.
func (w *refusalWatch) observe(batch []Message, now time.Time) {
	if w.keep() == KeepNone && now.Sub(w.run.latestAt) > runExpiry {
		w.run = refusalRun{}
	}
	for i := range batch {
		switch m := &batch[i]; {
		case m.skipped:
		case m.Refusal == nil:
			w.addStored(now)
		default:
			w.addRefused(m, now)
		}
	}
}

func (w *refusalWatch) addStored(now time.Time) {
	w.proven = true
	if w.transformFailures.overflows() && now.After(w.overflowEnds) {
		w.transformFailures = tally{}
	}
	run := &w.run
	if run.refused == 0 {
		return
	}
	run.stored++
	run.storedRow++
	if run.storedRow >= recoveredAfter || run.stored > storedPerRefusal*run.refused {
		w.run = refusalRun{}
	}
}

func (w *refusalWatch) addRefused(m *Message, now time.Time) {
	run := &w.run
	if run.refused == 0 {
		run.seen = map[uint64]bool{}
	}
	digest := maphash.String(w.seed, m.Position) ^ maphash.Bytes(w.seed, m.Body)
	if run.seen[digest] {
		return
	}
	run.add(m, now)
	run.storedRow = 0
	if source.ReasonOf(m.Refusal, source.ReasonMessages) == source.ReasonTransform {
		w.addTransformFailure(m, now)
	}
	if !run.overflows() {
		run.seen[digest] = true
	}
}

func (w *refusalWatch) addTransformFailure(m *Message, now time.Time) {
	failures := &w.transformFailures
	if !failures.overflows() && now.Sub(failures.firstAt) > overflowPeriod {
		*failures = tally{}
	}
	if failures.refused%overflowAfter == 0 { // each further overflow extends the failure
		w.overflowEnds = now.Add(overflowPeriod)
	}
	failures.add(m, now)
}

func (w *refusalWatch) keep() Keep {
	neverWorked := w.transforms && !w.proven
	switch {
	case neverWorked && w.run.refused >= refusingAfter:
		return KeepAll
	case w.run.overflows() && w.transformFailures.overflows(): // it has stopped working
		return KeepAll
	}
	return KeepNone
}

// failure returns why the source is blocked, or nil if it is not.
func (w *refusalWatch) failure() error {
	switch {
	case w.transformFailures.overflows():
		return w.transformFailures.describe()
	case w.run.refused >= refusingAfter:
		return w.run.describe()
	}
	return nil
}
