package storage

import (
	"time"

	"github.com/surehook/surehook"
)

// SentinelMatch is how an event matches a sentinel's clauses. The sentinel's stored state then decides whether it takes the event.
type SentinelMatch struct {
	Sentinel bool // the target is a sentinel
	Unwanted bool // the event is not of the sentinel's types: it can end the sentinel, but is not delivered
	Last     bool // the event is the last about a subject that the sentinel watches

	// OtherClauses goes with Last. It has bit i set if the event does not end the subject of Match[i].
	OtherClauses int64
}

// MatchSentinel matches an event, and reports whether it concerns the sentinel. terminal returns
// the event's Terminal, and is called at most once. A scheduled event never matches: it would
// count toward the sentinel's end before it is due, even if it is canceled.
func MatchSentinel(s *surehook.Sentinel, ev *surehook.Event, terminal func() bool) (_ SentinelMatch, ok bool) {
	out := SentinelMatch{Sentinel: true, Unwanted: true}
	if !ev.DeliverAt.IsZero() {
		return out, false
	}
	var others int64
	for n, c := range s.Match {
		others |= 1 << n
		for i, subject := range ev.Subjects {
			if !c.MatchesSubject(subject) {
				continue
			}
			if i == 0 {
				out.Last = s.Until.Kind == surehook.UntilTerminal
				others &^= 1 << n
			}
			out.Unwanted = out.Unwanted && !c.MatchesType(ev.Type)
		}
	}
	out.Last = out.Last && terminal()
	if out.Last {
		out.OtherClauses = others
	}
	return out, out.Last || !out.Unwanted
}

// Apply counts a matched event in a sentinel's stored state, and reports whether the sentinel takes
// it. If the event ends the sentinel, its Status becomes SentinelExpired.
func (m SentinelMatch) Apply(s *surehook.Sentinel, now time.Time) (taken bool) {
	if !s.Status.Matches() || s.Until.Kind == surehook.UntilAt && !now.Before(s.Until.At) {
		return false
	}
	if taken = !m.Unwanted; taken {
		s.Events++
		s.LastEventAt = now
	}
	ended := s.Until.Kind == surehook.UntilCount && s.Events >= s.Until.Count
	if s.Until.Kind == surehook.UntilTerminal && m.Last {
		s.OpenClauses &= m.OtherClauses
		ended = s.OpenClauses == 0
	}
	if ended {
		s.Status, s.Ended = surehook.SentinelExpired, s.Until.Kind
	}
	return taken
}
