// Package endpointstate decides whether an endpoint queues events, whether it sends them,
// and why not. The engine, the dispatcher, the service and the console all call Decide, so
// an endpoint behaves as its interfaces say.
package endpointstate

import (
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/profile"
)

// Proven is a value of surehook.EndpointFilter.State. It is surehook.Healthy without the
// endpoints that have had no delivery yet.
const Proven surehook.EndpointState = "proven"

// Reason is a reason why an endpoint sends nothing. Several can apply at once.
type Reason uint16

// The reasons, in order of precedence.
const (
	Deleted    Reason = 1 << iota
	Untested          // its new URL or destination has not passed a test
	Disabled          // by a person, by its failures, or by the end of its session or sentinel
	Suspended         // its tenant or partner is suspended
	Paused            // by a person
	NoProfile         // its custom profile is missing
	Damaged           // some of its stored settings cannot be decoded
	Recovering        // a background replay holds it while queuing its undelivered events
)

// Facts are the inputs of Decide.
type Facts struct {
	Enabled        bool
	DisabledReason string
	Deleted        bool
	Paused         bool
	Recovering     bool
	Suspended      bool
	Pulled         bool // its events wait in an inbox
	Profile        string
	ProfileMissing bool
	Damaged        []string // see surehook.Endpoint
}

// State is the result of Decide.
type State struct {
	// Queues is true if a new event gets a delivery. Otherwise the event is skipped.
	Queues bool
	// Keeps is true if pending deliveries are sent or held. Otherwise they end when they are due.
	Keeps bool
	// Replays is true if past events can be queued again on request.
	Replays bool
	// NeedsTest is true if only a passing test can enable the endpoint.
	NeedsTest bool
	// Ended is true if the endpoint cannot be enabled again, because its session or sentinel has ended.
	Ended bool

	reasons Reason
}

// Decide returns the state of an endpoint.
func Decide(f Facts) State {
	var s State
	switch {
	case f.Deleted:
		s.reasons = Deleted
	case f.Enabled:
		s.Queues = true
		s.Keeps = true
		s.Replays = true
	case f.DisabledReason == surehook.ReasonURLChanged:
		s.reasons = Untested
		s.Keeps = true
		// The contract of the pylota profile requires the test, and skips events until then.
		s.NeedsTest = f.Profile == profile.Pylota.Name
		s.Queues = !s.NeedsTest
	case !f.Pulled: // the inbox of a disabled endpoint can still be read
		s.reasons = Disabled
	}
	s.Ended = f.DisabledReason == surehook.ReasonSession || f.DisabledReason == surehook.ReasonExpired
	if f.Suspended {
		s.reasons |= Suspended
	}
	if f.Paused {
		s.reasons |= Paused
	}
	if f.ProfileMissing && !f.Deleted {
		s.reasons |= NoProfile
	}
	if len(f.Damaged) > 0 && !f.Deleted {
		s.reasons |= Damaged
	}
	if slices.ContainsFunc(f.Damaged, selectsEvents) { // a guess could send it events that it must not get
		s.Queues = false
		s.Replays = false
	}
	if f.Recovering {
		s.reasons |= Recovering
	}
	return s
}

func selectsEvents(column string) bool {
	return column == "event_types" || column == "subjects" || column == "identities" || column == "clauses"
}

// Of returns the state of a stored endpoint, ignoring suspension. Only Sends, Reason and
// Has depend on it; a caller that needs them for a suspended endpoint uses OfSuspended.
func Of(e *surehook.Endpoint) State { return OfSuspended(e, false) }

// OfSuspended is Of for a caller that knows whether the tenant or partner is suspended.
func OfSuspended(e *surehook.Endpoint, suspended bool) State {
	return Decide(Facts{
		Enabled:        e.Enabled,
		DisabledReason: e.DisabledReason,
		Deleted:        e.Deleted,
		Paused:         e.Limits.Paused,
		Recovering:     e.Recovering,
		Suspended:      suspended,
		Pulled:         e.Pulled(),
		Profile:        e.Profile,
		ProfileMissing: profiles.Missing(e),
		Damaged:        e.Damaged,
	})
}

// Sends reports whether due deliveries are sent, or can be pulled.
func (s State) Sends() bool { return s.reasons == 0 }

// Reason returns the first reason that applies, or 0 if the endpoint sends.
func (s State) Reason() Reason { return s.reasons & -s.reasons }

// Has reports whether any of the given reasons applies.
func (s State) Has(reasons Reason) bool { return s.reasons&reasons != 0 }
