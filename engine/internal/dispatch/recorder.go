package dispatch

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
	"github.com/surehook/surehook/internal/core/endpoint/retry"
	"github.com/surehook/surehook/internal/core/storage"
)

const (
	recordBatch   = 512
	recordBacklog = 1024            // outcomes; past it no attempt starts
	recordLate    = 2 * time.Second // of the oldest outcome; past it no attempt starts
	asideRetry    = 5 * time.Second // until what the store refused is tried again
)

// A commit costs far more than a row, so routine outcomes wait for each other. See ADR 0036.
const (
	// recordDelay is the longest that a routine outcome waits. A crash repeats the
	// deliveries of this period.
	recordDelay = 100 * time.Millisecond
	// recordBurst is how many commits may follow each other without that delay, so that a
	// node with little traffic records every outcome at once.
	recordBurst = 10
	// recordEnough outcomes end the delay. More would save little, and publishers would
	// wait behind the longer transaction.
	recordEnough = 128

	// After a batch with recordBusy urgent outcomes, such as the failures of an outage,
	// the next batch waits for recordPause.
	recordBusy  = 16
	recordPause = 10 * time.Millisecond
)

// recorder gathers outcomes into batches. While the store can't take them, they
// wait here, bounded, and no further attempt starts: what was sent is written
// down before more is sent.
type recorder struct {
	d     *Dispatcher
	in    chan result
	stop  chan struct{}
	done  chan struct{}
	since atomic.Pointer[time.Time] // since when the oldest outcome waits that is not written; nil: there is none

	delay    time.Duration // see recordDelay; negative: nothing waits
	commits  *rate.Limiter // one commit of routine outcomes per delay
	urgent   atomic.Int64  // urgent results that are not in a batch yet
	routine  atomic.Int64  // routine outcomes that are not recorded yet
	expected atomic.Int64  // results of putTogether that are not in a batch yet
	hurry    chan struct{} // signaled when the delay may have to end

	locked *lockedOutcomes

	mu    sync.Mutex   // for aside and settle, because locked records too
	aside []result     // what the store refuses, tried again now and then
	again *time.Ticker // for aside
}

// result is an outcome and the lane that made it.
type result struct {
	storage.Outcome
	lane     *lane
	rule     storage.HealthRule
	occurred time.Time // when the event did
	at       time.Time // when the outcome was handed over

	deliverAt time.Time // of a scheduled event

	urgent   bool
	expected bool          // counted in recorder.expected
	flushed  chan struct{} // set in the marker that Flush queues, which is not an outcome
}

// routine reports whether nothing waits for the outcome to be recorded. Every other outcome
// makes a row due, affects the endpoint's health, or follows a failure or a replay.
func (o *result) routine() bool {
	if o.Decision != surehook.DecisionComplete {
		return false
	}
	if o.Delivery.Attempt > 0 || o.Delivery.Manual {
		return false
	}
	return !o.lane.ordered()
}

func newRecorder(d *Dispatcher) *recorder {
	delay := cmp.Or(d.opt.RecordDelay, recordDelay)
	r := &recorder{
		d:       d,
		in:      make(chan result, recordBacklog),
		stop:    make(chan struct{}),
		done:    make(chan struct{}),
		delay:   delay,
		commits: rate.NewLimiter(rate.Every(delay), recordBurst),
		hurry:   make(chan struct{}, 1),
	}
	r.locked = newLockedOutcomes(r)
	return r
}

// put hands an outcome over; it blocks while the recorder is full. The caller must not
// hold the lock of the outcome's lane.
func (r *recorder) put(o result) {
	o.at = r.d.now()
	o.urgent = !o.routine() || !r.mayDelay()
	if o.urgent {
		r.urgent.Add(1)
	} else {
		r.routine.Add(1)
	}
	r.in <- o
	r.notify()
}

// putTogether is put for outcomes that share a commit, as far as recordBatch allows. If the
// first rows of a sequence became due before the others, they would be claimed alone, and
// would then wait for a batch that the others cannot join.
func (r *recorder) putTogether(results []result) {
	r.expected.Add(int64(len(results)))
	for _, o := range results {
		o.expected = true
		r.put(o)
	}
}

// mayDelay reports whether a Flush on any node would reach this recorder. Otherwise that
// node's replays and erasures would miss a delayed success.
func (r *recorder) mayDelay() bool {
	if f := r.d.opt.Flusher; f != nil {
		return f.MayDelay()
	}
	lease := r.d.store.Lease()
	return !lease.Shared && len(lease.Nodes) <= 1
}

// notify wakes the recorder if its delay must end. A result that joins the queue during
// the delay wakes no goroutine otherwise.
func (r *recorder) notify() {
	if r.mayWait() {
		return
	}
	select {
	case r.hurry <- struct{}{}:
	default:
	}
}

func (r *recorder) mayWait() bool { return r.urgent.Load() == 0 && len(r.in) < recordEnough }

// Flush records the successes that any node is delaying. Call it before work that treats
// a finished delivery differently from one in flight. It waits only a few seconds, and
// returns no error because such work must tolerate deliveries in flight anyway.
func (d *Dispatcher) Flush(ctx context.Context) {
	d.recorder.flush(ctx)
	if d.opt.Flusher == nil {
		return
	}
	if err := d.opt.Flusher.FlushOthers(ctx); err != nil && ctx.Err() == nil {
		d.log.Warn("cannot confirm that other nodes have recorded their deliveries; unrecorded ones count as in flight", "error", err)
	}
}

// FlushOwn is Flush for this node alone.
func (d *Dispatcher) FlushOwn(ctx context.Context) { d.recorder.flush(ctx) }

// flush records the successes that this node is delaying. It waits at most recordLate.
func (r *recorder) flush(ctx context.Context) {
	if r.routine.Load() == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, recordLate)
	defer cancel()
	_ = r.recordQueued(ctx) // callers tolerate deliveries in flight
}

// recordQueued ends any delay, and waits until the outcomes queued so far are recorded.
func (r *recorder) recordQueued(ctx context.Context) error {
	marker := result{at: r.d.now(), urgent: true, flushed: make(chan struct{})}
	r.urgent.Add(1)
	select {
	case r.in <- marker:
		r.notify()
	case <-ctx.Done():
		r.urgent.Add(-1)
	}
	select {
	case <-marker.flushed:
	case <-r.done:
	case <-ctx.Done():
		return ctx.Err()
	}
	return nil
}

func (r *recorder) backlog() int { return len(r.in) + int(r.locked.count.Load()) }

// late tells whether an outcome waits for too long. Times are compared as they
// are, not as numbers, so that a clock that is set changes nothing.
func (r *recorder) late(now time.Time) bool {
	since := r.since.Load()
	return since != nil && now.Sub(*since) >= recordLate
}

func (r *recorder) run() {
	defer close(r.done)
	defer r.locked.work.Wait()
	r.again = time.NewTicker(asideRetry)
	defer r.again.Stop()
	buffer := make([]result, 0, recordBatch)
	busy := false
	for {
		first, ok := r.next()
		if !ok {
			return
		}
		r.wait()
		r.since.Store(new(first.at)) // those behind it in the channel are younger
		if busy {
			r.pause()
		}
		b := r.take(buffer, first)
		busy = b.urgent >= recordBusy
		if batch := r.locked.divert(b.outcomes); len(batch) > 0 {
			r.locked.add(r.record(batch))
		}
		r.routine.Add(int64(b.urgent - len(b.outcomes)))
		for _, flushed := range b.flushes {
			close(flushed)
		}
		if len(r.in) == 0 { // else the next round tells how old those are
			r.since.Store(nil)
		}
	}
}

// next waits for a result. It returns false when the recorder has stopped and none is left.
func (r *recorder) next() (result, bool) {
	for {
		select {
		case o := <-r.in:
			return o, true
		case <-r.again.C:
			r.retry()
		case <-r.stop:
			if len(r.in) > 0 {
				return <-r.in, true
			}
			r.retry()
			return result{}, false
		}
	}
}

// wait delays a batch of routine outcomes until the next commit is due. An urgent
// result, enough outcomes or a drain end the delay.
func (r *recorder) wait() {
	if !r.mayWait() {
		return
	}
	turn := r.commits.Reserve()
	if turn.Delay() == 0 {
		return
	}
	r.since.Store(nil) // the store is keeping up
	due := time.NewTimer(turn.Delay())
	defer due.Stop()
	for r.mayWait() {
		select {
		case <-r.hurry:
		case <-due.C:
			return
		case <-r.d.open.Done():
			return
		}
	}
	turn.Cancel()
}

// pause lets more urgent outcomes arrive, unless the drain has begun.
func (r *recorder) pause() {
	if r.delay < 0 || len(r.in) >= recordBatch/2 {
		return
	}
	select {
	case <-time.After(recordPause):
	case <-r.d.open.Done():
	}
}

// commitGroup is the results that share a commit.
type commitGroup struct {
	outcomes []result
	urgent   int             // among outcomes
	flushes  []chan struct{} // to close after the commit
}

// take returns first and the results that are queued or expected behind it. It reuses buffer.
func (r *recorder) take(buffer []result, first result) commitGroup {
	b := commitGroup{outcomes: buffer[:0]}
	for o := first; ; o = <-r.in {
		switch {
		case o.flushed != nil:
			b.flushes = append(b.flushes, o.flushed)
		case o.urgent:
			b.urgent++
			fallthrough
		default:
			b.outcomes = append(b.outcomes, o)
		}
		if o.expected {
			r.expected.Add(-1)
		}
		drained := r.expected.Load() == 0 && len(r.in) == 0
		if drained || len(b.outcomes) == recordBatch {
			r.urgent.Add(-int64(b.urgent + len(b.flushes)))
			return b
		}
	}
}

// record writes a batch, however long that takes: an outcome that isn't written
// would be an attempt that is made again. It gives up only at the end of a
// drain, when the rows come free with the process. It returns the outcomes that
// met another session's lock.
func (r *recorder) record(batch []result) (locked []result) {
	outcomes, rules := make([]storage.Outcome, len(batch)), make(map[int64]storage.HealthRule)
	for i, o := range batch {
		outcomes[i] = o.Outcome
		if o.Attempt != nil { // a release says nothing about its endpoint
			rules[o.Delivery.EndpointKey] = o.rule
		}
	}
	for wait := 10 * time.Millisecond; ; wait = min(2*wait, time.Second) {
		got, err := r.d.record(context.Background(), storage.RecordRequest{Outcomes: outcomes, Rules: rules, NoWait: true})
		switch {
		case err == nil:
			r.settle(batch, outcomes, got)
			return nil
		case storage.IsLocked(err):
			return batch
		case surehook.CodeOf(err) == surehook.Unavailable:
			r.d.log.Warn("cannot record attempt results yet; retrying", "outcomes", len(batch), "error", err)
		case len(batch) > 1:
			for i := range batch {
				locked = append(locked, r.record(batch[i:i+1])...) // the one that can't be written must not hold the others
			}
			return locked
		case r.bare(&outcomes[0], err):
			continue
		case r.putAside(batch[0]):
			return nil
		}
		select {
		case <-time.After(wait):
		case <-r.d.cut:
			r.d.log.Error("attempt results were not recorded before shutdown; those deliveries will be sent again", "outcomes", len(batch))
			return nil
		}
	}
}

// putAside keeps a refused outcome, if there is room. Its row stays ours, so that it isn't sent again.
func (r *recorder) putAside(o result) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.aside) >= recordBacklog {
		return false
	}
	r.aside = append(r.aside, o)
	return true
}

// bare strips an outcome that the store refuses to the facts, once.
func (r *recorder) bare(o *storage.Outcome, err error) bool {
	a := o.Attempt
	r.d.log.Error("cannot record an attempt result", "error", err, "event_key", o.Delivery.EventKey, "endpoint_key", o.Delivery.EndpointKey)
	if a == nil || (a.Response == nil && a.ResponseRecord == nil && a.RequestRecord == nil && a.Error == "") {
		return false
	}
	a.Response, a.ResponseRecord, a.RequestRecord, a.Error = nil, nil, nil, ""
	return true
}

// retry tries again what was put aside, each by itself and once.
func (r *recorder) retry() {
	r.mu.Lock()
	tried := r.aside // others only append
	r.mu.Unlock()
	var still []result
	for _, o := range tried {
		one := []storage.Outcome{o.Outcome}
		rules := map[int64]storage.HealthRule{o.Delivery.EndpointKey: o.rule}
		got, err := r.d.record(context.Background(), storage.RecordRequest{Outcomes: one, Rules: rules, NoWait: true})
		if err != nil {
			still = append(still, o)
			continue
		}
		r.settle([]result{o}, one, got)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.aside = append(still, r.aside[len(tried):]...)
}

// settle tells lanes when their rows are due again, and the engine what was
// disabled.
func (r *recorder) settle(batch []result, outcomes []storage.Outcome, got storage.Recorded) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.d.opt.StoreNow()
	var dead map[string]int
	expired := map[int64]int{} // by endpoint
	for i, o := range batch {
		if a := outcomes[i].Attempt; o.Decision == surehook.DecisionFail && !a.Late {
			if dead == nil {
				dead = make(map[string]int)
			}
			dead[a.EventType]++
			if retry.Expired(a) {
				expired[a.EndpointKey]++
			}
		}
		if got.Effects[i].Arrived {
			r.d.arrived(Arrival{Attempt: outcomes[i].Attempt, OccurredAt: o.occurred, DeliverAt: o.deliverAt})
		}
		switch o.Decision {
		case surehook.DecisionRetry:
			due := now.Add(o.Wait)
			if a := outcomes[i].Attempt; a != nil && !a.NextDue.IsZero() {
				due = a.NextDue
			}
			o.lane.handle(schedule.DueAt{Class: storage.Retries, Time: due, Event: o.Delivery.EventKey})
			if outcomes[i].Attempt.Late && o.lane.ordered() {
				o.lane.freed() // the sequence of a canceled delivery has waited for this outcome
			}
		case surehook.DecisionRelease:
			o.lane.freed()
		case surehook.DecisionComplete, surehook.DecisionFail, surehook.DecisionSkip:
			if o.lane.ordered() {
				o.lane.freed() // the next one of its sequence is due now
			}
		}
	}
	r.d.died(dead)
	for endpoint, deliveries := range expired {
		r.d.opt.Expired(endpoint, deliveries)
	}
	if len(got.Disabled) > 0 {
		r.d.opt.OnDisabled(got.Disabled)
	}
}
