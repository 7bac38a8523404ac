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
	// overflowPeriod is the time in which a transform must fail for more messages than the
	// list holds to make the source blocked, and for which it then stays so.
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

// overflows reports whether the refusals are more than the list holds.
func (t *tally) overflows() bool { return t.refused > source.MaxRefusals }

func (t *tally) describe() error {
	err := fmt.Errorf("%d messages were refused, from %s on; the last because %w", t.refused, t.first, t.latest)
	return source.WithReason(source.ReasonOf(t.latest, source.ReasonMessages), err)
}

// summary returns the entry that stands for the refusals that were not listed, if there are any.
func (t *tally) summary() []source.Refusal {
	if !t.overflows() {
		return nil
	}
	return []source.Refusal{{Position: t.first, Reason: "too many to list: " + t.describe().Error()}}
}

// refusalRun is a stretch of messages of which many are refused.
type refusalRun struct {
	tally
	stored    int
	storedRow int             // since the latest refusal
	seen      map[uint64]bool // the listed messages, because SQS delivers a refused one again
}

// refusalWatch tells occasional bad messages from a mistake in a source's settings, such
// as a typo in its transform. It decides which refusals are listed, and which messages
// stay in the broker.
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

// observe takes the results of a batch. It returns the refusals to list, and the number of
// further ones. A run lists only its first refusals: later ones would push them out of the
// list, and the broker may have no copy of the first.
func (w *refusalWatch) observe(batch []Message, now time.Time) (listed []source.Refusal, unlisted int64) {
	if w.keep() == KeepNone && now.Sub(w.run.latestAt) > runExpiry {
		w.run = refusalRun{}
	}
	for i := range batch {
		switch m := &batch[i]; {
		case m.skipped:
		case m.Refusal == nil:
			listed = append(listed, w.addStored(now)...)
		case w.addRefused(m, now):
			listed = append(listed, m.refusal())
		default:
			unlisted++
		}
	}
	return listed, unlisted
}

// addStored returns the summaries of the refusals that the message brings to an end.
func (w *refusalWatch) addStored(now time.Time) []source.Refusal {
	w.proven = true
	var summaries []source.Refusal
	if w.transformFailures.overflows() && now.After(w.overflowEnds) {
		summaries = w.transformFailures.summary()
		w.transformFailures = tally{}
	}
	run := &w.run
	if run.refused == 0 {
		return summaries
	}
	run.stored++
	run.storedRow++
	if run.storedRow >= recoveredAfter || run.stored > storedPerRefusal*run.refused {
		summaries = append(summaries, run.summary()...)
		w.run = refusalRun{}
	}
	return summaries
}

// addRefused reports whether the message should be listed.
func (w *refusalWatch) addRefused(m *Message, now time.Time) bool {
	run := &w.run
	if run.refused == 0 {
		run.seen = map[uint64]bool{}
	}
	digest := maphash.String(w.seed, m.Position) ^ maphash.Bytes(w.seed, m.Body)
	if run.seen[digest] {
		return true // the list ignores it
	}
	run.add(m, now)
	run.storedRow = 0
	if source.ReasonOf(m.Refusal, source.ReasonMessages) == source.ReasonTransform {
		w.addTransformFailure(m, now)
	}
	if w.overflows() {
		return false
	}
	run.seen[digest] = true
	return true
}

func (w *refusalWatch) addTransformFailure(m *Message, now time.Time) {
	failures := &w.transformFailures
	if !failures.overflows() && now.Sub(failures.firstAt) > overflowPeriod {
		*failures = tally{}
	}
	if failures.refused%source.MaxRefusals == 0 { // each further listful extends the failure
		w.overflowEnds = now.Add(overflowPeriod)
	}
	failures.add(m, now)
}

func (w *refusalWatch) overflows() bool { return w.run.overflows() || w.transformFailures.overflows() }

func (w *refusalWatch) keep() Keep {
	neverWorked := w.transforms && !w.proven
	switch {
	case neverWorked && w.run.refused >= refusingAfter:
		return KeepAll
	case w.run.overflows() && w.transformFailures.overflows(): // it has stopped working
		return KeepAll
	case w.overflows():
		return KeepWithoutBlocking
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
