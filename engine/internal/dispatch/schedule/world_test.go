package schedule

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/fairshare"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/profile"
)

const (
	worldMemory = 1 << 20
	rowsPerStep = 7 // that the store ends or expires at once
)

// world is a node, a store and a receiver around one Lane, on virtual time. It performs
// each action after a random delay. It never scans the store, which would hide a lost wakeup.
type world struct {
	t      *testing.T
	dice   dice
	lane   *Lane
	agenda agenda
	origin time.Time
	clock  time.Duration

	storeAhead time.Duration // of the lane's clock

	endpoint surehook.Endpoint
	held     bool
	respond  func() (status int, took time.Duration)
	receive  func(*Turn) (status int, took time.Duration) // by default, it calls respond
	maxDelay time.Duration                                // of each stage of an action
	rows     []*storedRow                                 // pending, in order of publication
	ended    map[int64]surehook.Decision
	lastID   int64

	phase       Phase
	epoch       int64
	nodes       int
	leaseEnd    time.Duration // zero while the lease is renewed
	storeDown   bool
	queuedBytes int
	otherBytes  int // of other lanes
	freeGrants  int
	grantsOut   int
	wanted      *fairshare.Need // the request that waits for a grant

	scannedAsHome bool // this node is the endpoint's home, and has scanned since it became that

	timerAt     time.Time
	outstanding int // actions and reservations whose next event is certain
	unsettled   int // turns between their response and their end
	afterStep   func(Event, *Actions)
}

type storedRow struct {
	storage.Delivery
	payload *testPayload
	owned   bool
}

type testPayload struct{ event surehook.Event }

func (p *testPayload) Event() *surehook.Event { return &p.event }
func (p *testPayload) Size() int              { return len(p.event.Data) }

type testGrant struct{ bytes int }

func (g *testGrant) Covers(bytes int) bool { return bytes <= g.bytes || !Large(bytes) }

var eventData = make([]byte, worldMemory)

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{t: t, dice: dice{rand.New(rand.NewPCG(seed, 5))}, origin: time.Now(), ended: map[int64]surehook.Decision{},
		phase: Running, epoch: 1, nodes: 1, freeGrants: 64, afterStep: func(Event, *Actions) {}}
	w.endpoint = surehook.Endpoint{Key: int64(seed), Enabled: true, Profile: profile.Standard.Name}
	w.respond = func() (int, time.Duration) { return 200, ms }
	w.receive = func(*Turn) (int, time.Duration) { return w.respond() }
	w.maxDelay = 200 * ms
	w.storeAhead = []time.Duration{0, 2 * time.Minute, -2 * time.Minute, 8760 * time.Hour, -8760 * time.Hour}[seed%5]
	w.lane = NewLane(w, w.policy(), false)
	return w
}

func (w *world) policy() *Policy {
	p, _ := profile.ByName(w.endpoint.Profile)
	return NewPolicy(new(w.endpoint), p, Defaults{Announces: true})
}

func (w *world) now() time.Time { return w.origin.Add(w.clock) }

// run lets time pass.
func (w *world) run(d time.Duration) {
	end := w.clock + d
	for len(w.agenda) > 0 && w.agenda[0].at <= end && !w.t.Failed() {
		next := w.agenda.pop()
		w.clock = next.at
		next.run()
	}
	w.clock = end
}

// after schedules the next stage of an action.
func (w *world) after(delay time.Duration, stage func()) {
	w.outstanding++
	w.agenda.push(action{at: w.clock + delay, run: func() {
		w.outstanding--
		stage()
	}})
}

func (w *world) soon(stage func()) {
	w.after(seconds(w.dice.logBetween(0.0001, w.maxDelay.Seconds())), stage)
}

// step applies an event, and schedules its actions. then continues the stage that sent the event.
func (w *world) step(e Event, then ...func(*Actions)) {
	a := w.lane.Step(w.now(), e)
	for _, t := range a.Start {
		w.soon(func() { w.deliver(t) })
	}
	for _, it := range a.Release {
		w.record(storage.Outcome{Delivery: it.Delivery, Decision: surehook.DecisionRelease})
	}
	if at := a.WakeAt; !at.IsZero() {
		w.setTimer(at)
	}
	if queued := a.QueueClaim; queued != nil {
		w.soon(func() { w.step(ClaimTurn{Kind: queued.Kind, Uptime: w.clock}) })
	}
	if request := a.Claim; request != nil {
		w.soon(func() { w.claim(request) })
	}
	if ending := a.EndRows; ending != nil {
		w.soon(func() { w.endRows(ending) })
	}
	if from := a.Expire; from != nil {
		w.soon(func() { w.expire(*from) })
	}
	for _, f := range then {
		f(a)
	}
	w.afterStep(e, a)
}

func (w *world) setTimer(at time.Time) {
	w.timerAt = at
	w.agenda.push(action{at: max(at.Sub(w.origin), w.clock+1), run: func() {
		if w.timerAt.Equal(at) {
			w.timerAt = time.Time{}
			w.step(TimerFired{})
		}
	}})
}

func (w *world) change(f func(*surehook.Endpoint)) {
	f(&w.endpoint)
	w.endpoint.Version++
	w.step(Configured{Policy: w.policy(), Held: w.held})
}

// kill replaces the node with a new process, which knows only what the store has.
func (w *world) kill() {
	w.agenda = nil
	w.outstanding = 0
	w.unsettled = 0
	w.timerAt = time.Time{}
	w.queuedBytes = 0
	w.freeGrants += w.grantsOut
	w.grantsOut = 0
	w.wanted = nil
	w.lane = NewLane(w, w.policy(), w.held)
	w.newEpoch()
}

// store adds a pending row.
func (w *world) store(size int) *storedRow {
	w.lastID++
	r := &storedRow{Delivery: storage.Delivery{ID: w.lastID, EventKey: w.lastID, FirstAttempt: 1, Due: w.StoreNow()},
		payload: &testPayload{event: surehook.Event{Key: w.lastID, Data: eventData[:size], CreatedAt: w.StoreNow(), OccurredAt: w.StoreNow()}}}
	w.rows = append(w.rows, r)
	return r
}

func (w *world) publish(size int) {
	if w.endpoint.Ordered || !w.lane.Sends(w.now()) {
		w.store(size)
		w.step(Stored{Class: storage.FirstAttempts})
		return
	}
	w.step(Reserve{Size: size}, func(a *Actions) {
		reserved := a.Reserved
		w.soon(func() { w.commit(size, reserved) })
	})
}

func (w *world) commit(size int, reserved bool) {
	switch {
	case w.storeDown && reserved:
		w.step(Unreserve{})
	case w.storeDown:
	case reserved:
		r := w.store(size)
		w.own(r)
		w.step(Push{Delivery: r.Delivery, Payload: r.payload})
	default:
		w.store(size)
		w.step(Stored{Class: storage.FirstAttempts})
	}
}

func (w *world) own(r *storedRow) {
	r.owned = true
	r.Epoch = w.epoch
	w.queuedBytes += r.payload.Size()
}

// available returns the rows that a claim could take when they are due.
func (w *world) available() []*storedRow {
	rows := w.rows
	if w.endpoint.Ordered {
		rows = rows[:min(len(rows), 1)] // all rows are one sequence
	}
	return slices.DeleteFunc(slices.Clone(rows), func(r *storedRow) bool { return r.owned })
}

func (w *world) claim(request *storage.ClaimRequest) {
	if w.storeDown {
		w.step(ClaimFailed{})
		return
	}
	var result Claimed
	for _, s := range request.Selections {
		got := w.selectRows(s)
		result.Claims = append(result.Claims, got)
		for _, row := range got.Rows {
			result.Payloads = append(result.Payloads, w.row(row.Delivery.ID).payload)
		}
	}
	w.soon(func() { w.step(result) })
}

func (w *world) selectRows(s storage.ClaimSelection) (got storage.Claim) {
	rows := w.available()
	slices.SortStableFunc(rows, func(a, b *storedRow) int { return a.Due.Compare(b.Due) })
	if s.Newest {
		slices.Reverse(rows)
	}
	bytes := 0
	take := func(r *storedRow, follows bool) {
		w.own(r)
		bytes += r.payload.Size()
		got.Rows = append(got.Rows, storage.Claimed{Delivery: r.Delivery, Follows: follows})
	}
	full := func() bool { return len(got.Rows) >= s.Limit || bytes >= s.MaxBytes }
	for _, r := range rows {
		switch {
		case r.EventKey == s.Event && !r.Due.After(w.StoreNow()):
			take(r, false)
		case (r.Attempt > 0) != (s.Class == storage.Retries):
		case r.Due.After(w.StoreNow()):
			got.Next = earliest(r.Due, got.Next)
		case full(), s.Event != 0:
			got.More = true
		default:
			take(r, false)
		}
	}
	if !w.endpoint.Ordered || len(got.Rows) == 0 {
		return got
	}
	for _, r := range w.rows[1:min(len(w.rows), 1+s.Followers)] {
		if r.owned || r.Due.After(w.StoreNow()) || full() {
			break
		}
		take(r, true)
	}
	return got
}

func (w *world) row(id int64) *storedRow {
	if i := slices.IndexFunc(w.rows, func(r *storedRow) bool { return r.ID == id }); i >= 0 {
		return w.rows[i]
	}
	return nil
}

func (w *world) end(r *storedRow, d surehook.Decision) {
	w.ended[r.ID] = d
	w.rows = slices.DeleteFunc(w.rows, func(other *storedRow) bool { return other == r })
}

// record stores an outcome when the store is up, and tells the lane as the recorder does.
func (w *world) record(o storage.Outcome) {
	w.soon(func() {
		r := w.row(o.Delivery.ID)
		switch {
		case w.storeDown:
			w.after(time.Second, func() { w.record(o) })
		case r == nil, r.Epoch != o.Delivery.Epoch, !r.owned: // the lease has ended
			w.step(Freed{})
		case o.Decision == surehook.DecisionRelease:
			r.owned = false
			w.step(Freed{})
		case o.Decision == surehook.DecisionRetry:
			r.owned = false
			r.Attempt++
			r.Due = w.StoreNow().Add(o.Wait)
			if o.Extra {
				r.FirstAttempt++
			}
			w.step(DueAt{Class: storage.Retries, Time: r.Due, Event: r.EventKey})
		default:
			w.end(r, o.Decision)
			if w.endpoint.Ordered {
				w.advanceSequence()
			}
		}
	})
}

// advanceSequence claims the next row with an outcome, if the lane has room for it.
func (w *world) advanceSequence() {
	rows := slices.DeleteFunc(w.available(), func(r *storedRow) bool {
		return r.Due.After(w.StoreNow()) || r.payload.Size() >= w.lane.StepBytes(w.now())
	})
	if len(rows) == 0 {
		w.step(Freed{})
		return
	}
	r := rows[0]
	w.own(r)
	next := Stepped{Class: storage.FirstAttempts, Delivery: r.Delivery, Payload: r.payload}
	if r.Attempt > 0 {
		next.Class = storage.Retries
	}
	w.soon(func() { w.step(next) })
}

func (w *world) endRows(e *Ending) {
	if w.storeDown {
		w.step(RowsEnded{Failed: true})
		return
	}
	n := 0
	for _, r := range slices.Clone(w.rows) {
		keep := r.owned || (e.DueOnly && r.Due.After(w.StoreNow()))
		if !keep && n < rowsPerStep {
			w.end(r, surehook.DecisionFail)
			n++
		}
	}
	w.step(RowsEnded{More: n == rowsPerStep})
}

func (w *world) expire(from storage.QueuePosition) {
	switch {
	case w.storeDown:
		w.after(StoreRetry, func() { w.step(Expired{Next: from, Failed: true}) })
	case w.dice.chance(0.5):
		w.step(Expired{Next: storage.QueuePosition{Event: 1}})
	default:
		w.step(Expired{})
	}
}

func attemptAt(d *storage.Delivery, status int) *surehook.Attempt {
	if status == connectionRefused {
		return &surehook.Attempt{Number: d.Attempt + 1, Code: surehook.Connect}
	}
	return &surehook.Attempt{Number: d.Attempt + 1, HTTPStatus: status, Code: codeOf(status)}
}

func (w *world) deliver(t *Turn) {
	status, took := w.receive(t)
	var retryAfter time.Duration
	if status == 429 {
		retryAfter = oneOf(w.dice, 0, time.Second, time.Minute)
	}
	if t.Batch != nil {
		t.Batch.Fill(w.place)
	}
	w.after(took, func() {
		w.unsettled++
		endTurn := func(*Actions) { w.soon(func() { w.endTurn(t) }) }
		switch {
		case t.Batch == nil:
			w.step(Responded{Turn: t, Attempt: attemptAt(&t.Delivery, status), RetryAfter: retryAfter}, endTurn, func(a *Actions) { w.record(a.Outcome) })
		case len(t.Batch.Sent()) == 0:
			w.step(Abandoned{Turn: t}, endTurn)
		default:
			var attempts []*surehook.Attempt
			for _, it := range t.Batch.Sent() {
				attempts = append(attempts, attemptAt(&it.Delivery, status))
			}
			w.step(BatchResponded{Turn: t, Attempts: attempts, RetryAfter: retryAfter}, endTurn, func(a *Actions) {
				for _, s := range a.Settled {
					w.record(s.Outcome)
				}
			})
		}
	})
}

func (w *world) place(it *Item) Placement {
	if w.dice.chance(0.97) {
		return Added
	}
	placement := oneOf(w.dice, Recorded, Deferred, Released)
	if placement == Recorded {
		w.record(storage.Outcome{Delivery: it.Delivery, Decision: surehook.DecisionSkip})
	}
	return placement
}

func (w *world) endTurn(t *Turn) {
	if t.Batch != nil {
		for _, it := range slices.Concat(t.Batch.Unsent()...) {
			w.queuedBytes += it.Payload.Size()
		}
	}
	w.Return(t.Grant)
	w.unsettled--
	w.step(TurnEnded{Turn: t})
}

// offerGrant serves the request that waits for capacity, if there is some.
func (w *world) offerGrant() {
	if w.wanted == nil || w.freeGrants <= 0 {
		return
	}
	g, _ := w.Acquire(*w.wanted)
	w.soon(func() { w.step(Granted{Grant: g}) })
}

// The methods of Node follow.

func (w *world) Phase() Phase                { return w.phase }
func (w *world) Generation() int64           { return 0 }
func (w *world) RecorderLate(time.Time) bool { return w.storeDown }
func (w *world) StoreNow() time.Time         { return w.now().Round(0).Add(w.storeAhead) }
func (w *world) ClaimsCrowded() bool         { return w.otherBytes > 0 }
func (w *world) Dequeued(p Payload)          { w.queuedBytes -= p.Size() }
func (w *world) Random() float64             { return w.dice.Float64() }

func (w *world) Memory() Memory {
	return Memory{Queued: w.queuedBytes + w.otherBytes, Limit: worldMemory}
}

func (w *world) Lease() storage.Lease {
	lease := storage.Lease{Epoch: w.epoch, Until: w.now().Add(time.Hour)}
	if w.leaseEnd > 0 {
		lease.Until = w.origin.Add(w.leaseEnd)
	}
	for i := range w.nodes {
		lease.Nodes = append(lease.Nodes, w.epoch+int64(i))
	}
	return lease
}

func (w *world) Acquire(need fairshare.Need) (Grant, WaitReason) {
	if w.freeGrants <= 0 {
		w.wanted = &need
		return nil, WaitCapacity
	}
	w.wanted = nil
	w.freeGrants--
	w.grantsOut++
	return &testGrant{bytes: need.Bytes}, ""
}

func (w *world) Return(Grant) {
	w.freeGrants++
	w.grantsOut--
	w.offerGrant()
}

func (w *world) ReserveConnection(now time.Time) time.Time {
	return now.Add(oneOf(w.dice, 0, 0, 0, 10*ms))
}
