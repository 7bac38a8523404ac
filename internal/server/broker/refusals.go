package broker

import (
	"fmt"
	"hash/maphash"
	"time"

	"github.com/surehook/surehook/internal/source"
)

const (
	// refusingAfter is the number of refusals in a run from which the source is refusing.
	refusingAfter = 10
	// A run ends when recoveredAfter messages in a row are stored, or when more than
	// storedPerRefusal are stored for each of its refusals.
	recoveredAfter   = 10
	storedPerRefusal = 2
	// runExpiry ends the run of an idle source, unless messages are kept in the broker.
	runExpiry = time.Hour
)

// refusalRun is a stretch of messages of which many are refused.
type refusalRun struct {
	first     string // the position of the first refusal
	latest    error
	latestAt  time.Time
	refused   int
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
			listed = append(listed, w.addStored()...)
		case w.addRefused(m, now):
			listed = append(listed, source.Refusal{Position: m.Position, Reason: m.Refusal.Error(), Body: m.Body})
		default:
			unlisted++
		}
	}
	return listed, unlisted
}

// addStored returns an entry for the list if the message ends a run that was not listed in full.
func (w *refusalWatch) addStored() []source.Refusal {
	w.proven = true
	run := &w.run
	if run.refused == 0 {
		return nil
	}
	run.stored++
	run.storedRow++
	if run.storedRow < recoveredAfter && run.stored <= storedPerRefusal*run.refused {
		return nil
	}
	var summary []source.Refusal
	if run.refused > source.MaxRefusals {
		summary = append(summary, source.Refusal{Position: run.first,
			Reason: fmt.Sprintf("%d messages were refused from this position on, too many to list; the last because %v", run.refused, run.latest)})
	}
	w.run = refusalRun{}
	return summary
}

// addRefused reports whether the message should be listed.
func (w *refusalWatch) addRefused(m *Message, now time.Time) bool {
	run := &w.run
	if run.refused == 0 {
		run.first = m.Position
		run.seen = map[uint64]bool{}
	}
	digest := maphash.String(w.seed, m.Position) ^ maphash.Bytes(w.seed, m.Body)
	if run.seen[digest] {
		return true // the list ignores it
	}
	run.refused++
	run.storedRow = 0
	run.latest = m.Refusal
	run.latestAt = now
	if run.refused > source.MaxRefusals {
		return false
	}
	run.seen[digest] = true
	return true
}

func (w *refusalWatch) keep() Keep {
	switch {
	case w.run.refused < refusingAfter:
		return KeepNone
	case w.transforms && !w.proven:
		return KeepAll
	case w.run.refused > source.MaxRefusals:
		return KeepWithoutBlocking
	}
	return KeepNone
}

// failure returns why the source is refusing, or nil if it is not.
func (w *refusalWatch) failure() error {
	run := &w.run
	if run.refused < refusingAfter {
		return nil
	}
	return fmt.Errorf("%d of %d messages were refused, from %s on; the last because %w", run.refused, run.refused+run.stored, run.first, run.latest)
}
