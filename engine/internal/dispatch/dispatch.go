package dispatch

import (
	"context"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/auth"
	"github.com/surehook/surehook/engine/internal/dispatch/fairshare"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/clock"
)

// Options of a dispatcher. Every field is required unless it says otherwise.
type Options struct {
	Store       store
	Announcer   storage.Announcer // nil if no other node shares the store
	Flusher     storage.Flusher   // nil if the store has no way to reach other nodes
	Client      request.Client
	Keyring     request.Keyring
	AWS         *auth.AWS
	Expressions *expr.Evaluator
	Logger      *slog.Logger
	Now         func() time.Time         // the node's wall clock, for the timestamps of attempts
	StoreNow    func() time.Time         // the store's clock, which decides what is due
	Random      func() float64           // in [0,1)
	NewID       func(time.Time) string   // returns an attempt's ID
	Observe     func(Try)                // called after each attempt, from many goroutines
	Arrived     func(Arrival)            // called with each delivery's first success, by the one who records; nil: nobody
	Died        func(map[string]int)     // called with the number of new dead letters by their events' types; nil: nobody
	Ended       func(surehook.Code, int) // called with the number of deliveries that ended without an attempt, and why; nil: nobody
	UserAgent   string                   // "": the profile's
	Version     string                   // in the profile's
	CarryTrace  bool                     // send the publisher's traceparent on
	Off         bool                     // this node sends tests alone: others deliver
	MaxInFlight int                      // requests over all endpoints
	MaxMemory   int                      // bytes of queued event data; see also inFlightFactor
	RecordDelay time.Duration            // how long routine outcomes may wait; 0: recordDelay, negative: not at all
	// DefaultConcurrency caps endpoints that have no cap of their own. Zero makes them adaptive.
	DefaultConcurrency int
	// DisabledEvent makes the event that tells of a disabled endpoint.
	DisabledEvent func(*surehook.Endpoint, string, *surehook.Attempt) *surehook.Event
	// OnDisabled hears of endpoints that a batch of outcomes disabled.
	OnDisabled func([]*surehook.Endpoint)
	// Gone gives the tombstone of an unknown endpoint; nil: it isn't a deleted one. It may call Update.
	Gone func(ctx context.Context, key int64) *surehook.Endpoint
	// ReadEndpoint is storage.Store.Endpoint. Only MCP subscriptions need it.
	ReadEndpoint func(ctx context.Context, id string) (*surehook.Endpoint, error)
	// Held tells endpoints that nothing is sent to for a while, although they are
	// enabled; nil: none. When it changes its mind, Regate is called.
	Held   func(*surehook.Endpoint) bool
	Window func() storage.Window // what is held may be sent for so long
	// Clock says whether deliveries may end, and endpoints be disabled, for their age.
	Clock *clock.Guard
	// Backdating, if set, returns how much too old an event can appear if it was accepted after a time.
	Backdating func(ctx context.Context, after time.Time) (time.Duration, error)
	// Expired receives the number of an endpoint's deliveries that have ended for their age.
	Expired func(endpoint int64, deliveries int)
	// Verdict, if set, is told whether a filter has rejected a delivery, before its first attempt.
	Verdict func(ev *surehook.Event, d storage.Delivery, rejected bool)
	// Decided, if set, is called after a turn that needed no attempt, as when a filter rejects a delivery or a batch is split.
	Decided func(endpoint int64)
	// Refresh brings the lanes to the store's configuration.
	Refresh func(ctx context.Context) error

	HasSucceeded func(context.Context, *surehook.Endpoint) bool // see request.Options
}

// store is what the dispatcher needs of one.
type store interface {
	storage.Queue
	CancellationsOf(ctx context.Context, events []int64) ([]storage.Cancellation, error)
	ErasedAmong(ctx context.Context, events []int64) ([]int64, error)
}

// Dispatcher runs the lanes of one node.
type Dispatcher struct {
	Turns  *Turns
	Faults *Faults

	opt    Options
	store  store
	sender *request.Sender
	log    *slog.Logger
	now    func() time.Time // for durations and timers; unlike Options.Now, it is always monotonic

	open     context.Context // ends when the drain begins
	halt     context.CancelFunc
	ctx      context.Context // ends when attempts must end
	cancel   context.CancelFunc
	cut      chan struct{} // closed when even recording must end
	draining atomic.Bool
	started  atomic.Bool

	createdAt time.Time
	idle      idleWorkers
	stops     stops

	generation atomic.Int64 // of the store, when the endpoints were read; see Replace

	recalls    atomic.Int64 // goes up with each Recall
	lastRecall atomic.Pointer[time.Time]

	mu          sync.Mutex
	lanes       map[int64]*lane
	dormant     map[int64]*surehook.Endpoint // endpoints without a lane; see lanes.go
	recorder    *recorder
	scheduler   *fairshare.Scheduler[*lane]
	connections *rate.Limiter
	memory      memory
	claims      claims
	steps       steps
	rows        chan struct{} // rung when rows may have come that no lane knows of
	work        sync.WaitGroup
	sweep       sync.WaitGroup
	drain       sync.Once
	drained     chan struct{} // closed when the work that was running at the drain has ended
	stop        sync.Once
	stopErr     error
}

// New makes a dispatcher. Start runs it.
func New(opt Options) *Dispatcher {
	d := &Dispatcher{opt: opt, store: opt.Store, log: opt.Logger, now: time.Now, cut: make(chan struct{}), drained: make(chan struct{}),
		lanes: make(map[int64]*lane), rows: make(chan struct{}, 1),
		scheduler: fairshare.New[*lane](opt.MaxInFlight, inFlightFactor*opt.MaxMemory),
		createdAt: time.Now(), connections: schedule.ConnectionBudget(runtime.GOMAXPROCS(0))}
	d.dormant = make(map[int64]*surehook.Endpoint)
	d.generation.Store(opt.Store.Lease().Generation)
	d.claims.d = d
	d.steps.d = d
	d.Faults = newFaults(d)
	d.sender = request.NewSender(request.Options{Client: opt.Client, Keyring: opt.Keyring, AWS: opt.AWS, Logger: opt.Logger, Now: opt.Now,
		NewID: opt.NewID, UserAgent: opt.UserAgent, Version: opt.Version, CarryTrace: opt.CarryTrace, HasSucceeded: opt.HasSucceeded})
	d.ctx, d.cancel = context.WithCancel(context.Background())
	d.open, d.halt = context.WithCancel(d.ctx)
	d.recorder = newRecorder(d)
	d.Turns = newTurns(d.recorder)
	return d
}

// Start begins to deliver. Endpoints must have been given by Update first. It may
// be called once; Stop belongs after it, whatever it answers.
func (d *Dispatcher) Start() error {
	d.started.Store(true)
	go d.recorder.run()
	if d.opt.Flusher != nil {
		d.opt.Flusher.WatchFlush(d.recorder.flush)
	}
	if d.opt.Off {
		return nil
	}
	unknown, err := d.scan(d.open)
	if err != nil {
		return err
	}
	if len(unknown) > 0 {
		d.Look()
	}
	d.sweep.Go(func() {
		tick, shed := time.NewTicker(time.Minute), time.NewTicker(routeSweep)
		defer tick.Stop()
		defer shed.Stop()
		for {
			select {
			case <-d.open.Done():
				return
			case <-tick.C:
				d.look()
				d.dropIdleLanes()
			case <-shed.C:
				for _, l := range d.all() {
					l.sweep()
				}
				d.stopIdleWorkers()
			case <-d.rows:
				d.look()
			}
		}
	})
	return nil
}

// Look has the dispatcher ask the store, in a moment, for rows that it knows
// nothing of.
func (d *Dispatcher) Look() {
	select {
	case d.rows <- struct{}{}:
	default:
	}
}

func (d *Dispatcher) look() {
	unknown, err := d.scan(d.open)
	if err != nil && !d.draining.Load() {
		d.log.Warn("cannot scan for due deliveries; retrying", "error", err)
	}
	for _, e := range unknown {
		if d.draining.Load() {
			return
		}
		if l := d.resolve(d.open, e.EndpointKey); l != nil {
			l.handle(schedule.Scanned{Due: e.Due})
		}
	}
}

// scan asks the store which endpoints have rows due, behind the lanes' own
// timers: rows that nobody in this process knows of are found here. It returns
// the endpoints that are deleted or not loaded yet.
func (d *Dispatcher) scan(ctx context.Context) (unknown []storage.EndpointDue, err error) {
	due, err := d.store.DueEndpoints(ctx)
	if err != nil {
		return nil, err
	}
	for _, e := range due {
		if l := d.lane(e.EndpointKey); l != nil {
			l.handle(schedule.Scanned{Due: e.Due})
		} else {
			unknown = append(unknown, e)
		}
	}
	return unknown, nil
}

// sleep waits, and reports whether the time passed before a drain began.
func (d *Dispatcher) sleep(wait time.Duration) bool {
	select {
	case <-time.After(wait):
		return true
	case <-d.open.Done():
		return false
	}
}

// Update takes an endpoint's new configuration, tombstones included. One that is
// older than what the lane has changes nothing.
func (d *Dispatcher) Update(e *surehook.Endpoint) {
	d.sender.EndpointChanged(e)
	if d.opt.Off {
		return // no lanes: nothing is promised, handed over or claimed
	}
	l := d.laneToUpdate(e)
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state.Policy().Version <= e.Version {
		l.configureLocked(e)
	}
}

// Reserve promises lane places for an event that is about to be appended: one
// target an endpoint, owned where there is a place.
func (d *Dispatcher) Reserve(endpoints []*surehook.Endpoint, size int) []storage.Target {
	targets := make([]storage.Target, len(endpoints))
	for i, e := range endpoints {
		if l := d.lane(e.Key); l != nil {
			targets[i] = l.reserve(e, size)
		} else {
			targets[i] = storage.Target{EndpointKey: e.Key, Inbox: e.Inbox, Ordered: e.Ordered, Remote: true}
		}
	}
	return targets
}

// Cancel takes the promises of Reserve back.
func (d *Dispatcher) Cancel(targets []storage.Target) {
	for _, t := range targets {
		if t.Owned {
			d.lane(t.EndpointKey).handle(schedule.Unreserve{}) // a lane with promises isn't forgotten
		}
	}
}

// Doubt has the lanes look, in a moment, for rows that may have been stored
// although the store couldn't say so.
func (d *Dispatcher) Doubt(targets []storage.Target) {
	for _, t := range targets {
		if l := d.lane(t.EndpointKey); l != nil {
			l.dueAt(storage.FirstAttempts, d.opt.StoreNow().Add(schedule.StoreRetry))
		}
	}
}

// HandOff puts the committed rows of an event into their lanes, and tells the
// lanes of those that found no place. recalls is what Recalls said before the commit.
func (d *Dispatcher) HandOff(e *surehook.Event, targets []storage.Target, rows []storage.Delivery, recalls int64) {
	p := newParcel(e)
	for i, t := range targets {
		l := d.lane(t.EndpointKey)
		switch {
		case l == nil: // deleted, and not promised: the row goes with the endpoint
		case rows[i].ID == 0 && t.Owned:
			l.handle(schedule.Unreserve{}) // its sentinel didn't take the event
		case rows[i].ID == 0:
		case t.Owned && t.Ordered && rows[i].Epoch == 0: // it is not the first of its sequence
			l.handle(schedule.Unreserve{})
			l.handle(schedule.Stored{Class: storage.FirstAttempts})
		case t.Owned:
			d.memory.hold(p.charge)
			d.handleRows(l, schedule.Push{Delivery: rows[i], Payload: p}, []schedule.Payload{p}, recalls)
		case !e.DeliverAt.IsZero():
			l.dueAt(storage.FirstAttempts, rows[i].Due)
		default:
			l.handle(schedule.Stored{Class: storage.FirstAttempts})
		}
	}
}

// Wake tells a lane that rows became due by other means: a replay.
func (d *Dispatcher) Wake(endpoint int64) {
	l := d.lane(endpoint)
	if l == nil {
		d.Look() // another node's notification can arrive before its new endpoint is loaded
		return
	}
	l.handle(schedule.Stored{Class: storage.AnyClass})
}

// Test makes one attempt at an endpoint, disabled or not, and records it.
func (d *Dispatcher) Test(ctx context.Context, e *surehook.Endpoint, ev *surehook.Event) (*surehook.Attempt, error) {
	if d.draining.Load() {
		return nil, errStopping
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(d.ctx, cancel)()
	plan, err := d.opt.Expressions.Prepare(ctx, e, ev, false)
	if err != nil {
		return nil, err
	}
	policy := d.policy(e)
	r := d.sender.Compile(e, policy.Timeout).With(plan)
	r.MarkTest(ev.Type)
	a, res := d.sender.Send(ctx, r, &newParcel(ev).Parcel, request.Params{Number: 1})
	if res.Cancelled {
		if d.ctx.Err() != nil {
			return nil, errStopping
		}
		return nil, context.Cause(ctx)
	}
	a.Test = true
	a.Status = surehook.AttemptDead // never retried
	if policy.Succeeded(a) {
		a.Status = surehook.AttemptSucceeded
	}
	d.observe(Try{Endpoint: e, Event: ev, Attempt: a, Decision: surehook.DecisionRecordOnly, Host: r.Host()})
	_, err = d.record(ctx, storage.RecordRequest{Outcomes: []storage.Outcome{{Decision: surehook.DecisionRecordOnly, Attempt: a, Version: e.Version,
		Delivery: storage.Delivery{EventKey: ev.Key, EndpointKey: e.Key}}}})
	return a, err
}

// Sender returns the sender of the lanes, which can also render requests without sending them.
func (d *Dispatcher) Sender() *request.Sender {
	return d.sender
}
