package storetest

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// checkModel runs random operations on the queue against a model of it that is
// simple enough to be right, crashes included.
func checkModel(t *testing.T, e *env) {
	var eps []*surehook.Endpoint
	for i := range 3 {
		eps = append(eps, e.endpoint(func(ep *surehook.Endpoint) { ep.Ordered = i == 0 }))
	}
	rapid.Check(t, func(rt *rapid.T) {
		e.tb = rt
		m := &model{env: e, eps: eps, ds: make(map[where]*delivery), events: make(map[int64]*surehook.Event)}
		m.clear() // also what a round that failed has left, so that it fails alike when it is repeated
		rt.Repeat(map[string]func(*rapid.T){
			"append": m.append, "claim": m.claim, "record": m.record, "replay": m.replay, "end": m.end,
			"advance": m.advance, "crash": m.crash, "reorder": m.reorder, "step": m.step, "": m.check,
		})
		m.checkAll()
	})
	e.tb = t
}

// Rows that were lost with their process this often are suspects, of which one
// is out at a time, or given up; part of the contract.
const (
	lostAlone = 3
	lostDead  = 8
)

// unknown is the id of a row that a replay made, until it is claimed.
const unknown = -1

type where struct{ event, endpoint int64 }

// model is the queue as it should be.
type model struct {
	env    *env
	eps    []*surehook.Endpoint
	ds     map[where]*delivery
	events map[int64]*surehook.Event
	order  []where            // of appearance
	held   []storage.Delivery // what the node believes to hold, or held once
}

// delivery is what should be known of one event at one endpoint.
type delivery struct {
	row      *storage.Delivery // nil: nothing to do; Epoch 0: free
	order    string            // the owner in whose sequence the row is; "": in none
	parked   bool              // it waits for others of its sequence, due at no time
	letter   int64             // id of the row that became a dead letter; 0: none
	canceled bool              // the row was discarded, and no replay has followed
	attempts []attempt
}

type attempt struct {
	number    int
	succeeded bool
	late      bool
}

func (m *model) at(k where) *delivery {
	d := m.ds[k]
	if d == nil {
		d = &delivery{}
		m.ds[k] = d
		m.order = append(m.order, k)
	}
	return d
}

func (m *model) append(rt *rapid.T) {
	owned := rapid.Bool().Draw(rt, "owned")
	eps := m.eps[:rapid.IntRange(1, len(m.eps)).Draw(rt, "endpoints")]
	ev := m.env.event()
	if ev.Owner = rapid.SampledFrom([]string{"", "a", "a", "b"}).Draw(rt, "owner"); ev.Owner != "" {
		m.env.sequences[ev.Owner]++
		ev.Sequence = m.env.sequences[ev.Owner]
	}
	for i, d := range m.env.publishEvent(ev, owned, eps...) {
		m.events[d.EventKey] = ev
		d.Due = ms(d.Due)
		m.put(&d, eps[i])
		if d.Epoch != 0 {
			m.held = append(m.held, d)
		}
	}
}

// free lists an endpoint's free rows in the order in which they are claimed; the
// parked ones last.
func (m *model) free(endpoint int64) []*storage.Delivery {
	var out []*storage.Delivery
	for _, k := range m.order {
		if row := m.ds[k].row; k.endpoint == endpoint && row != nil && row.Epoch == 0 {
			out = append(out, row)
		}
	}
	slices.SortFunc(out, func(a, b *storage.Delivery) int {
		return cmp.Or(cmp.Compare(m.due(a), m.due(b)), cmp.Compare(a.EventKey, b.EventKey))
	})
	return out
}

func (m *model) claim(rt *rapid.T) {
	ep := m.eps[max(rapid.IntRange(-1, len(m.eps)-1).Draw(rt, "endpoint"), 0)] // the ordered one more often
	limit := rapid.IntRange(1, 5).Draw(rt, "limit")
	got := m.claimWithHint(rt, ep, limit)
	now := m.env.clock.Now()
	held := m.suspectHeld()
	due := slices.DeleteFunc(m.free(ep.Key), func(d *storage.Delivery) bool {
		return m.due(d) > now.UnixMilli() || (held && d.Lost >= lostAlone && d.Lost < lostDead)
	})
	ids := make(map[int64]int64)
	for _, r := range got.Rows {
		ids[r.Delivery.EventKey] = r.Delivery.ID
	}
	var want []storage.Delivery
	var freed []where
	for _, row := range m.park(ep, due[:min(limit, len(due))]) {
		if row.Lost >= lostDead {
			m.bury(row, row.Attempt+1)
			freed = append(freed, where{row.EventKey, row.EndpointKey})
			continue
		}
		if row.Lost >= lostAlone && len(want) > 0 {
			break
		}
		row.Epoch = m.env.s.Lease().Epoch
		if row.ID == unknown {
			row.ID = ids[row.EventKey]
		}
		want = append(want, *row)
		if row.Lost >= lostAlone {
			break
		}
	}
	var rows []storage.Delivery
	for _, r := range got.Rows {
		rows = append(rows, r.Delivery)
	}
	m.env.same("claimed", rows, want)
	m.held = append(m.held, want...)
	m.unpark(freed, 1)
	m.checkOut(ep, want)
	m.checkNext(got, ep.Key, now)
}

// suspectHeld tells whether a suspect is out.
func (m *model) suspectHeld() bool {
	for _, d := range m.ds {
		if d.row != nil && d.row.Epoch != 0 && d.row.Lost >= lostAlone {
			return true
		}
	}
	return false
}

// checkNext checks what a claim says of the rows that it left. Suspects that
// wait for another one's return are to be asked for within a second.
func (m *model) checkNext(got storage.Claim, endpoint int64, now time.Time) {
	next, more, soon := time.Time{}, false, false
	held := m.suspectHeld()
	for _, row := range m.free(endpoint) {
		if m.ds[where{row.EventKey, endpoint}].parked {
			break
		}
		if held && row.Lost >= lostAlone && !row.Due.After(now) {
			soon = true
			continue
		}
		next, more = row.Due, !row.Due.After(now)
		break
	}
	m.env.same("more", got.More, more)
	switch latest := now.Add(time.Second); {
	case !soon || more || (!next.IsZero() && next.Before(ms(latest))):
		m.env.same("next", got.Next, next)
	case !got.Next.After(now) || got.Next.After(latest):
		m.env.Errorf("next is %v from now, want a moment that is at most a second away", got.Next.Sub(now))
	}
}

// bury ends a row with a dead attempt.
func (m *model) bury(row *storage.Delivery, number int) {
	d := m.at(where{row.EventKey, row.EndpointKey})
	d.fail(row, row.FirstAttempt)
	d.attempts = append(d.attempts, attempt{number: number})
}

// record reports on rows that the node holds or believes to hold: those that it
// lost on the way stay in held.
func (m *model) record(rt *rapid.T) {
	if len(m.held) == 0 {
		return
	}
	var batch []storage.Outcome
	late := 0
	for range rapid.IntRange(1, 3).Draw(rt, "outcomes") {
		d := rapid.SampledFrom(m.held).Draw(rt, "held")
		decision := rapid.SampledFrom([]surehook.Decision{surehook.DecisionRelease, surehook.DecisionComplete, surehook.DecisionRetry, surehook.DecisionRetry, surehook.DecisionFail}).Draw(rt, "decision")
		o := m.env.outcome(d, decision)
		o.Wait = time.Duration(rapid.IntRange(0, 120).Draw(rt, "wait")) * time.Second
		batch = append(batch, o)
		late += m.apply(o)
	}
	m.env.same("late", m.env.record(batch...).Late, late)
	if rapid.Bool().Draw(rt, "repeat") && !slices.ContainsFunc(batch, func(o storage.Outcome) bool { return o.Decision == surehook.DecisionRelease }) {
		m.env.same("a repeat", m.env.record(batch...), noEffects(len(batch)))
	}
	if len(m.held) > 20 {
		m.held = m.held[10:] // what is forgotten comes back by a crash
	}
}

func (m *model) apply(o storage.Outcome) (late int) {
	d := m.at(where{o.Delivery.EventKey, o.Delivery.EndpointKey})
	row := d.row
	k := where{o.Delivery.EventKey, o.Delivery.EndpointKey}
	ours := row != nil && row.ID == o.Delivery.ID && row.Epoch == o.Delivery.Epoch && row.Attempt == o.Delivery.Attempt
	a := attempt{number: o.Delivery.Attempt + 1, succeeded: o.Decision == surehook.DecisionComplete}
	switch o.Decision {
	case surehook.DecisionRelease:
		if ours {
			row.Epoch = 0
			m.unpark([]where{k}, 1)
		}
		return 0
	case surehook.DecisionComplete:
		if row != nil && row.ID == o.Delivery.ID {
			d.row = nil
			m.unpark([]where{k}, 1)
		}
		d.letter = 0
	case surehook.DecisionRetry:
		if a.late = !ours; ours {
			row.Epoch, row.Lost, row.Due = 0, 0, ms(m.env.clock.Now().Add(o.Wait))
			row.Attempt++
			m.unpark([]where{k}, 1)
		}
	case surehook.DecisionFail:
		if a.late = !ours; ours {
			d.fail(row, o.Delivery.FirstAttempt)
			m.unpark([]where{k}, 1)
		}
	}
	d.attempts = append(d.attempts, a)
	if a.late {
		return 1
	}
	return 0
}

func (m *model) replay(rt *rapid.T) {
	if len(m.order) == 0 {
		return
	}
	k := rapid.SampledFrom(m.order).Draw(rt, "delivery")
	ep := rapid.SampledFrom(m.eps).Draw(rt, "endpoint")
	k.endpoint = ep.Key // also where the event never went
	d := m.at(k)
	got := m.env.replay(ep, k.event)
	m.env.same("in progress", got[0].InProgress, d.row != nil && d.row.Epoch != 0)
	switch now := ms(m.env.clock.Now()); {
	case d.row == nil:
		number := 0
		for _, a := range d.attempts {
			number = max(number, a.number)
		}
		d.letter = 0
		d.canceled = false
		m.put(&storage.Delivery{ID: unknown, EventKey: k.event, EndpointKey: k.endpoint, Attempt: number, FirstAttempt: number + 1, Due: now}, ep)
	case d.row.Epoch == 0:
		keptItsPlace := !d.parked && d.row.Due.Before(now) && m.storedDue(k).Equal(d.row.Due) // optional for a store
		if !keptItsPlace {
			d.row.Due = now
		}
		d.parked = false
		d.row.FirstAttempt = d.row.Attempt + 1
	}
}

func (m *model) storedDue(k where) time.Time {
	rows, err := m.env.s.EventDeliveries(m.env.ctx, k.event, surehook.Page{Cursor: k.endpoint - 1, Limit: 1})
	m.env.ok(err)
	m.env.same("deliveries", len(rows), 1)
	return rows[0].NextAttemptAt
}

func (m *model) end(rt *rapid.T) {
	ep := rapid.SampledFrom(m.eps).Draw(rt, "endpoint")
	dueOnly, letters := rapid.Bool().Draw(rt, "due only"), rapid.Bool().Draw(rt, "letters")
	limit := rapid.IntRange(1, 3).Draw(rt, "limit")
	m.env.enable(ep, false)
	n, err := endedTotal(m.env.s.EndDeliveries(m.env.ctx, storage.EndRequest{Endpoint: ep.Key, Code: surehook.EndpointDisabled, DueOnly: dueOnly, Discard: !letters, Limit: limit}))
	m.env.enable(ep, true)
	m.env.ok(err)
	want, before := 0, int64(never)
	if dueOnly {
		before = m.env.clock.Now().UnixMilli()
	}
	for more := true; more; { // what waited for those that ended comes due
		var freed []where
		for _, row := range m.free(ep.Key) {
			if want == limit || m.due(row) > before {
				break
			}
			want++
			freed = append(freed, where{row.EventKey, row.EndpointKey})
			if letters {
				m.bury(row, row.Attempt+1)
			} else {
				d := m.at(where{row.EventKey, row.EndpointKey})
				d.row = nil
				d.canceled = true
			}
		}
		m.unpark(freed, limit-want)
		more = len(freed) > 0
	}
	m.env.same("ended", n, want)
}

func (m *model) advance(rt *rapid.T) {
	m.env.clock.Advance(time.Duration(rapid.IntRange(1, 90_000).Draw(rt, "ms")) * time.Millisecond)
}

// crash frees every held row, each one crash older; what the node believes to
// hold stays with it, as with a process that was only asleep.
func (m *model) crash(rt *rapid.T) {
	if rapid.IntRange(0, 2).Draw(rt, "luck") > 0 {
		return
	}
	m.env.reopen()
	var freed []where
	for k, d := range m.ds {
		if d.row != nil && d.row.Epoch != 0 {
			d.row.Epoch = 0
			d.row.Lost++
			freed = append(freed, k)
		}
	}
	m.unpark(freed, 1)
}

// check compares what is cheap to compare, after each operation.
func (m *model) check(*rapid.T) {
	now := m.env.clock.Now()
	var want storage.PendingCount
	letters := 0
	for _, d := range m.ds {
		if d.letter != 0 {
			letters++
		}
		switch {
		case d.row == nil:
		case d.row.Epoch != 0:
			want.Owned++
		case d.parked || d.row.Due.After(now):
			want.Waiting++
		default:
			want.Due++
			if want.OldestDue.IsZero() || d.row.Due.Before(want.OldestDue) {
				want.OldestDue = d.row.Due
			}
		}
	}
	m.env.same("pending", m.env.pending(), want)
	m.env.same("letters", m.env.letterCount(m.eps), letters)
	m.checkParked()
}

func (e *env) letterCount(eps []*surehook.Endpoint) int {
	e.Helper()
	n := 0
	for _, ep := range eps {
		for p := (surehook.Page{Limit: 1000}); ; {
			ls, err := e.s.ListDeadLetters(e.ctx, surehook.DeadLetterFilter{Endpoint: ep.Key}, p)
			e.ok(err)
			if n += len(ls); len(ls) < p.Limit {
				break
			}
			p.Cursor = ls[len(ls)-1].Key
		}
	}
	return n
}

// checkAll compares every delivery as people see it.
func (m *model) checkAll() {
	for _, k := range m.order {
		d := m.ds[k]
		if d.row == nil && d.letter == 0 && !d.canceled && len(d.attempts) == 0 {
			continue // the event never had this delivery
		}
		v := m.env.view(storage.Delivery{EventKey: k.event, EndpointKey: k.endpoint})
		m.env.same("status", v.Status, d.status())
		m.env.same("a pending replay", v.Replay == surehook.Pending, d.delivered() && d.row != nil)
		number := 0
		for _, a := range d.attempts {
			number = max(number, a.number)
		}
		m.env.same("attempts", v.Attempts, number)
		next := time.Time{}
		if d.row != nil && !d.parked {
			next = d.row.Due
		}
		m.env.same("next attempt", v.NextAttemptAt, next)
		m.env.same("attempts kept", len(m.env.attempts(storage.Delivery{EventKey: k.event, EndpointKey: k.endpoint})), len(d.attempts))
	}
}

func (d *delivery) delivered() bool {
	return slices.ContainsFunc(d.attempts, func(a attempt) bool { return a.succeeded })
}

// fail ends a row. It leaves a dead letter unless it was the replay of a delivered event.
func (d *delivery) fail(row *storage.Delivery, firstAttempt int) {
	d.row = nil
	if firstAttempt == 1 || !d.delivered() {
		d.letter = row.ID
	}
}

func (d *delivery) status() surehook.DeliveryStatus {
	switch {
	case d.delivered():
		return surehook.Succeeded
	case d.row != nil:
		return surehook.Pending
	case d.canceled:
		return surehook.DeliveryCanceled
	}
	return surehook.Dead
}

// clear leaves no rows of the round before, no suspicions and no letters.
func (m *model) clear() {
	m.env.reopen()
	for _, ep := range m.eps {
		m.env.enable(ep, false)
		_, err := endedTotal(m.env.s.EndDeliveries(m.env.ctx, storage.EndRequest{Endpoint: ep.Key, Code: "", Discard: true, Limit: 1 << 20}))
		m.env.enable(ep, true)
		m.env.ok(err)
		if ep.Ordered != (ep == m.eps[0]) {
			m.env.order(ep, !ep.Ordered)
		}
	}
	var keys []int64
	for p := (surehook.Page{Limit: 1000}); ; {
		ls, err := m.env.s.ListDeadLetters(m.env.ctx, surehook.DeadLetterFilter{}, p)
		m.env.ok(err)
		for _, l := range ls {
			keys = append(keys, l.Key)
		}
		if len(ls) < p.Limit {
			break
		}
		p.Cursor = ls[len(ls)-1].Key
	}
	_, err := m.env.s.DiscardDeadLetters(m.env.ctx, keys, nil)
	m.env.ok(err)
}
