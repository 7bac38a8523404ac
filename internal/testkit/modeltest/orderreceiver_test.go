package modeltest

import (
	"context"
	"database/sql"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
)

// orderAttempts is the number of failures that make a dead letter.
const orderAttempts = 3

// orderReceiver checks each request to an ordered endpoint against the model and the database.
type orderReceiver struct {
	t      *testing.T
	db     *sql.DB
	schema string // the prefix of table names

	mu       sync.Mutex // also guards all owners and their events
	events   map[string]*ownedEvent
	requests int
	killed   bool // a node was killed in this round
}

// owner is the model of one sequence.
type owner struct {
	name, tenant string
	events       []*ownedEvent // in no order
	bySequence   map[int]*ownedEvent
	unordered    int             // events up to this number may arrive in any order
	inFlight     context.Context // of the request that has no response yet
	latest       *ownedEvent     // of the latest ordered request
	hold         *hold
	replay       *pendingReplay
	paused       bool   // no request may arrive
	path         string // that requests must have, unless it is empty
}

type ownedEvent struct {
	id       string
	owner    *owner
	after    *ownedEvent // was accepted before this event was published; may be nil
	failures int         // the number of requests that the receiver rejects

	sequence  int
	responses int
}

func (ev *ownedEvent) succeeded() bool { return ev.responses > ev.failures }
func (ev *ownedEvent) finished() bool  { return ev.succeeded() || ev.responses >= orderAttempts }

// hold delays the response to one event.
type hold struct {
	sequence int
	reached  bool
	released <-chan struct{}
	release  context.CancelFunc
}

// pendingReplay lasts from before the call until the replayed event arrives.
type pendingReplay struct {
	sequence int
	returned bool
	allowed  int // requests for later events that may still arrive after the call has returned
}

func (r *orderReceiver) locked(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func (r *orderReceiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	if _, err := io.Copy(io.Discard, req.Body); err != nil {
		return // the node was killed
	}
	ev, sequence := r.begin(req)
	pending := r.pendingBefore(ev.owner, sequence)
	if req.Context().Err() != nil {
		return // the node was killed, and its successor may be further on
	}
	if h := r.admit(ev, pending); h != nil {
		select {
		case <-h.released:
		case <-req.Context().Done():
			return
		}
	}
	w.WriteHeader(r.finish(ev))
}

// begin checks the rules that need no database.
func (r *orderReceiver) begin(req *http.Request) (*ownedEvent, int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requests++
	ev := r.events[req.Header.Get("Webhook-Id")]
	r.assignSequence(ev, number(req.Header.Get("Surehook-Sequence")))
	o := ev.owner
	if ev.sequence <= o.unordered {
		return ev, ev.sequence
	}
	switch {
	case o.inFlight != nil && o.inFlight.Err() == nil:
		r.t.Errorf("%s: event %d arrived during another request, want one at a time", o.name, ev.sequence)
	case ev.succeeded() && !r.killed:
		r.t.Errorf("%s: event %d arrived after its success, want a repeat only after a kill or a replay", o.name, ev.sequence)
	case ev.finished() && ev != o.latest:
		r.t.Errorf("%s: event %d arrived again after event %d, want only the latest event to be repeated", o.name, ev.sequence, o.latest.sequence)
	case o.paused:
		r.t.Errorf("%s: event %d arrived, want no request while the endpoint is paused", o.name, ev.sequence)
	case o.path != "" && o.path != req.URL.Path:
		r.t.Errorf("%s: event %d arrived at %s, want the new URL %s", o.name, ev.sequence, req.URL.Path, o.path)
	}
	o.inFlight = req.Context()
	o.latest = ev
	return ev, ev.sequence
}

func (r *orderReceiver) assignSequence(ev *ownedEvent, sequence int) {
	o := ev.owner
	if other := o.bySequence[sequence]; other != nil && other != ev {
		r.t.Errorf("%s: %s and %s both have the number %d, want one each", o.name, other.id, ev.id, sequence)
	}
	if ev.sequence != 0 && ev.sequence != sequence {
		r.t.Errorf("%s: %s has the number %d, want %d as before", o.name, ev.id, sequence, ev.sequence)
	}
	ev.sequence = sequence
	o.bySequence[sequence] = ev
}

// pendingBefore returns the numbers of an owner's earlier events that have no committed final outcome.
func (r *orderReceiver) pendingBefore(o *owner, sequence int) map[int]bool {
	var list string
	query := `SELECT coalesce(string_agg(CAST(e.sequence AS text), ' '), '') FROM ` + r.schema + `pending p
		JOIN ` + r.schema + `events e ON e.key = p.event_key WHERE e.owner = $1 AND e.sequence < $2`
	if err := r.db.QueryRow(query, o.name, sequence).Scan(&list); err != nil {
		r.t.Errorf("reading the pending deliveries: %v", err)
	}
	pending := map[int]bool{}
	for field := range strings.FieldsSeq(list) {
		pending[number(field)] = true
	}
	return pending
}

// admit checks that it is the event's turn, and returns its hold, if it has one.
func (r *orderReceiver) admit(ev *ownedEvent, pending map[int]bool) *hold {
	r.mu.Lock()
	defer r.mu.Unlock()
	o := ev.owner
	overtaken := r.checkReplay(ev)
	for n := ev.sequence - 1; n > o.unordered; n-- {
		switch earlier := o.bySequence[n]; {
		case n == overtaken:
		case earlier == nil, !earlier.finished():
			r.t.Errorf("%s: event %d arrived, want event %d to finish first", o.name, ev.sequence, n)
		case pending[n]:
			r.t.Errorf("%s: event %d arrived, want the outcome of event %d to be committed first", o.name, ev.sequence, n)
		}
	}
	if o.hold == nil || o.hold.sequence != ev.sequence {
		return nil
	}
	o.hold.reached = true
	return o.hold
}

// checkReplay returns the number of the replayed event that ev overtakes, or 0.
func (r *orderReceiver) checkReplay(ev *ownedEvent) int {
	o := ev.owner
	switch {
	case o.replay == nil:
		return 0
	case o.replay.sequence == ev.sequence:
		o.replay = nil
		return 0
	case o.replay.returned:
		o.replay.allowed--
	}
	if o.replay.allowed < 0 {
		r.t.Errorf("%s: event %d arrived, want the replayed event %d first", o.name, ev.sequence, o.replay.sequence)
	}
	return o.replay.sequence
}

// finish returns the response's status.
func (r *orderReceiver) finish(ev *ownedEvent) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	if ev.sequence > ev.owner.unordered {
		ev.owner.inFlight = nil
	}
	ev.responses++
	switch {
	case ev.succeeded():
		return http.StatusOK
	case ev.responses == 1:
		return http.StatusInternalServerError
	}
	return http.StatusUnprocessableEntity // a run of 500s would open the breaker
}

// checkNumbers expects that all of an owner's events have finished, numbered from 1 in the order of acceptance.
func (r *orderReceiver) checkNumbers(o *owner) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, ev := range o.events {
		switch {
		case !ev.finished():
			r.t.Errorf("%s: %s is no longer pending after %d responses, want a success or %d failures", o.name, ev.id, ev.responses, orderAttempts)
		case ev.sequence < 1, ev.sequence > len(o.events):
			r.t.Errorf("%s: %s has the number %d, want 1 to %d without gaps", o.name, ev.id, ev.sequence, len(o.events))
		case ev.after != nil && ev.after.sequence >= ev.sequence:
			r.t.Errorf("%s: %s has the number %d, want more than the %d of the earlier %s", o.name, ev.id, ev.sequence, ev.after.sequence, ev.after.id)
		}
	}
}
