package dispatch

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
	"github.com/surehook/surehook/internal/core/storage"
)

// steps records the successes of ordered endpoints, and claims each owner's next delivery in the
// same transaction. It runs beside the recorder, so that an owner does not wait for the outcomes
// of other endpoints. It tries each outcome once, and leaves every difficulty to the recorder.
type steps struct {
	d     *Dispatcher
	since atomic.Pointer[time.Time] // see recorder.since

	mu      sync.Mutex
	queue   []queuedStep
	serving bool
}

type queuedStep struct {
	result
	turn *sync.WaitGroup // see Turns.begin
}

// offer reports whether it has taken an outcome. It must be called during the outcome's turn.
func (s *steps) offer(o result, turn *sync.WaitGroup) bool {
	switch {
	case s.d.recorder.locked.holds(o.Delivery.EndpointKey):
		return false
	case o.Decision != surehook.DecisionComplete && o.Decision != surehook.DecisionSkip:
		return false
	}
	o.at = s.d.now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.queue) >= recordBacklog {
		return false
	}
	turn.Add(1)
	s.queue = append(s.queue, queuedStep{result: o, turn: turn})
	if !s.serving {
		s.serving = true
		s.d.run(task{f: s.serve})
	}
	return true
}

func (s *steps) backlog() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.queue)
}

func (s *steps) late(now time.Time) bool {
	since := s.since.Load()
	return since != nil && now.Sub(*since) >= recordLate
}

// serve returns when the queue is empty.
func (s *steps) serve() {
	for batch := s.take(); batch != nil; batch = s.take() {
		s.record(batch)
	}
}

// take returns the next batch, or nil if serve must return.
func (s *steps) take() []queuedStep {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.queue) == 0 {
		s.queue = nil
		s.serving = false
		s.since.Store(nil)
		return nil
	}
	batch := s.queue[:min(len(s.queue), recordBatch)]
	s.queue = s.queue[len(batch):]
	s.since.Store(new(batch[0].at))
	return batch
}

func (s *steps) record(batch []queuedStep) {
	recalls := s.d.recalls.Load()
	results, err := s.store(batch)
	if err != nil {
		s.d.log.Debug("cannot record attempt results and claim the next deliveries together", "error", err)
		results = make([]storage.StepResult, len(batch))
	}
	for i := range batch {
		if results[i].Recorded {
			s.settle(&batch[i].result, results[i], recalls)
		} else {
			s.d.recorder.put(batch[i].result)
		}
		batch[i].turn.Done()
	}
}

// store makes the transaction.
func (s *steps) store(batch []queuedStep) ([]storage.StepResult, error) {
	now := s.d.now()
	outcomes := make([]storage.Outcome, len(batch))
	list := make([]storage.Step, len(batch))
	for i := range batch {
		o := &batch[i]
		outcomes[i] = o.Outcome
		o.lane.mu.Lock()
		list[i] = storage.Step{Outcome: &o.Outcome, MaxBytes: o.lane.state.StepBytes(now) / len(batch)}
		o.lane.mu.Unlock()
	}
	if err := s.d.dropErasedResponses(context.Background(), outcomes); err != nil {
		return nil, err
	}
	return s.d.store.Step(context.Background(), list)
}

// settle reports an arrival, and tells the lane about the owner's next delivery.
func (s *steps) settle(o *result, got storage.StepResult, recalls int64) {
	d := s.d
	if got.Arrived {
		d.recorder.mu.Lock() // observers get one arrival at a time
		d.arrived(Arrival{Attempt: o.Attempt, OccurredAt: o.occurred, DeliverAt: o.deliverAt})
		d.recorder.mu.Unlock()
	}
	if got.Waiting || got.Next == nil && !got.Arrived && !got.Skipped { // the sequence of a canceled delivery has waited for this outcome
		o.lane.freed()
	}
	if got.Next == nil {
		return
	}
	p := d.claims.parcelFor(got.Next.Event, o.lane.policy())
	d.handleRows(o.lane, schedule.Stepped{Class: got.Class, Delivery: got.Next.Delivery, Payload: p}, []schedule.Payload{p}, recalls)
}
