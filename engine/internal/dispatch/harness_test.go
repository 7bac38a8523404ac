package dispatch

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/clock"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // the live heap is small, so the default would collect constantly
	goleak.VerifyTestMain(m)
}

// row is a pending row of the model.
type row struct {
	storage.Delivery
	owner int64 // 0: free
	event *surehook.Event
}

// model is a store's queue in memory that keeps the rules of the rows. It can be
// told to fail, before or after it did what it was asked for.
type model struct {
	mu     sync.Mutex
	epoch  int64
	next   int64
	rows   map[int64]*row
	off    map[int64]bool // disabled endpoints
	erased map[int64]bool // events
	done   map[int64]surehook.Decision
	tries  map[int64]int      // attempts recorded, by row
	all    []storage.Delivery // that were ever stored
	calls  map[string]int
	lease  time.Duration
	shared bool
	fail   func(call string, o []storage.Outcome) error // nil: never
	after  func(call string) error
	told   []storage.HealthRule

	version int64 // of every endpoint, as claims find it; 0: the lanes' own
}

func newModel() *model {
	return &model{epoch: 1, rows: map[int64]*row{}, off: map[int64]bool{}, erased: map[int64]bool{}, done: map[int64]surehook.Decision{}, tries: map[int64]int{},
		calls: map[string]int{}, lease: time.Hour}
}

func (m *model) enter(call string, o []storage.Outcome) error {
	m.mu.Lock()
	m.calls[call]++
	fail := m.fail
	m.mu.Unlock()
	if fail != nil {
		if err := fail(call, o); err != nil {
			return err
		}
	}
	return nil
}

// failing replaces what fails.
func (m *model) failing(f func(call string, o []storage.Outcome) error) {
	m.set(func() { m.fail = f })
}

func (m *model) count(call string) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.calls[call]
}

func (m *model) set(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

// append stores a row for each target.
func (m *model) append(ev *surehook.Event, targets []storage.Target) []storage.Delivery {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.next++
	ev.Key = m.next
	out := make([]storage.Delivery, len(targets))
	for i, t := range targets {
		m.next++
		r := &row{event: ev, Delivery: storage.Delivery{ID: m.next, EventKey: ev.Key, EndpointKey: t.EndpointKey, FirstAttempt: 1, Due: time.Now()}}
		if t.Owned {
			r.owner, r.Epoch = m.epoch, m.epoch
		}
		m.rows[r.ID] = r
		m.all = append(m.all, r.Delivery)
		out[i] = r.Delivery
	}
	return out
}

// newEpoch is what opening a file anew does.
func (m *model) newEpoch() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.epoch++
	for _, r := range m.rows {
		r.owner = 0
	}
}

func (m *model) Record(_ context.Context, req storage.RecordRequest) (storage.Recorded, error) {
	if err := m.enter("record", req.Outcomes); err != nil {
		return storage.Recorded{}, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	out := storage.Recorded{Effects: make([]storage.Effect, len(req.Outcomes))}
	for _, rule := range req.Rules {
		m.told = append(m.told, rule)
	}
	for _, o := range req.Outcomes {
		r := m.rows[o.Delivery.ID]
		held := r != nil && r.owner == o.Delivery.Epoch && r.Attempt == o.Delivery.Attempt
		switch o.Decision {
		case surehook.DecisionComplete:
			delete(m.rows, o.Delivery.ID)
			m.done[o.Delivery.ID] = surehook.DecisionComplete
		case surehook.DecisionRelease:
			if held {
				r.owner = 0
			}
		case surehook.DecisionRetry:
			if held {
				r.owner, r.Attempt, r.Due = 0, r.Attempt+1, time.Now().Add(o.Wait)
				if o.Extra {
					r.FirstAttempt++
				}
			} else {
				out.Late++
			}
		case surehook.DecisionFail:
			if held {
				delete(m.rows, o.Delivery.ID)
				m.done[o.Delivery.ID] = surehook.DecisionFail
			} else {
				out.Late++
			}
		}
		if o.Attempt != nil {
			m.tries[o.Delivery.ID]++
		}
	}
	if m.after != nil {
		return out, m.after("record")
	}
	return out, nil
}

// Step leaves every outcome to Record.
func (m *model) Step(_ context.Context, steps []storage.Step) ([]storage.StepResult, error) {
	return make([]storage.StepResult, len(steps)), nil
}

func (m *model) CancellationsOf(context.Context, []int64) ([]storage.Cancellation, error) {
	return nil, nil
}

func (m *model) Claim(_ context.Context, r storage.ClaimRequest) ([]storage.Claim, error) {
	if err := m.enter("claim", nil); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var out []storage.Claim
	for _, s := range r.Selections {
		out = append(out, m.claimSelection(r.Endpoint, s, r.Crashes))
	}
	return out, nil
}

func (m *model) claimSelection(endpoint int64, s storage.ClaimSelection, crashes storage.CrashPolicy) storage.Claim {
	limit, maxBytes, lostAlone := s.Limit, s.MaxBytes, crashes.IsolateFrom
	out := storage.Claim{Version: m.version}
	if m.off[endpoint] {
		return storage.Claim{}
	}
	size := 0
	held := m.ownsIsolated(lostAlone)
	rows := m.free(endpoint)
	if s.Newest {
		slices.Reverse(rows)
	}
	for _, r := range rows {
		switch {
		case s.Class != storage.AnyClass && (r.Attempt > 0) != (s.Class == storage.Retries):
		case r.Lost >= crashes.SkipFrom(held) && !r.Due.After(time.Now()):
			if soon := time.Now().Add(time.Second); out.Next.IsZero() || soon.Before(out.Next) {
				out.Next = soon
			}
		case r.Lost >= lostAlone && len(out.Rows) > 0:
			out.More = true
		case r.Due.After(time.Now()):
			if out.Next.IsZero() || r.Due.Before(out.Next) {
				out.Next = r.Due
			}
		case s.Event != 0 && r.EventKey != s.Event:
			out.More = true
		case len(out.Rows) == limit || (size > 0 && size >= maxBytes):
			out.More = true
		default:
			size += len(r.event.Data)
			r.owner, r.Epoch = m.epoch, m.epoch
			copied := *r.event
			out.Rows = append(out.Rows, storage.Claimed{Delivery: r.Delivery, Event: &copied})
			if r.Lost >= lostAlone {
				limit, held = 1, true // alone
			}
		}
	}
	return out
}

// ownsIsolated reports whether a node holds a row that was lost in that many crashes. Callers hold mu.
func (m *model) ownsIsolated(crashes int) bool {
	for _, r := range m.rows {
		if r.owner != 0 && r.Lost >= crashes {
			return true
		}
	}
	return false
}

// free lists an endpoint's free rows, the oldest due first. Callers hold mu.
func (m *model) free(endpoint int64) []*row {
	var out []*row
	for _, r := range m.rows {
		if r.EndpointKey == endpoint && r.owner == 0 {
			out = append(out, r)
		}
	}
	slices.SortFunc(out, func(a, b *row) int {
		if c := a.Due.Compare(b.Due); c != 0 {
			return c
		}
		return int(a.ID - b.ID)
	})
	return out
}

func (m *model) DueEndpoints(context.Context) ([]storage.EndpointDue, error) {
	if err := m.enter("due", nil); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var out []storage.EndpointDue
	index := map[int64]int{} // in out, by endpoint
	for _, r := range m.rows {
		if r.owner != 0 {
			continue
		}
		i, seen := index[r.EndpointKey]
		switch {
		case !seen:
			index[r.EndpointKey] = len(out)
			out = append(out, storage.EndpointDue{EndpointKey: r.EndpointKey, Due: r.Due})
		case r.Due.Before(out[i].Due):
			out[i].Due = r.Due
		}
	}
	return out, nil
}

func (m *model) EndDeliveries(_ context.Context, req storage.EndRequest) (storage.Ended, error) {
	if err := m.enter("end", nil); err != nil {
		return storage.Ended{}, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	n := 0
	for _, r := range m.free(req.Endpoint) {
		if n == req.Limit || (req.DueOnly && r.Due.After(time.Now())) {
			break
		}
		delete(m.rows, r.ID)
		if !req.Discard {
			m.done[r.ID] = surehook.DecisionFail
		}
		n++
	}
	return storage.Ended{Total: n}, nil
}

// ExpireDeliveries buries what occurred too long ago, of the endpoint's free rows.
func (m *model) ExpireDeliveries(_ context.Context, req storage.ExpireRequest) (storage.Ended, storage.QueuePosition, error) {
	if err := m.enter("expire", nil); err != nil {
		return storage.Ended{}, req.After, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	n := 0
	for _, r := range m.free(req.Endpoint) {
		if n < req.Limit && time.Since(r.event.OccurredAt) > req.Window.Most {
			delete(m.rows, r.ID)
			m.done[r.ID] = surehook.DecisionFail
			n++
		}
	}
	return storage.Ended{Total: n}, storage.QueuePosition{}, nil
}

// ErasedAmong tells what the test has erased.
func (m *model) ErasedAmong(_ context.Context, events []int64) ([]int64, error) {
	if err := m.enter("erased", nil); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var out []int64
	for _, key := range events {
		if m.erased[key] {
			out = append(out, key)
		}
	}
	return out, nil
}

func (m *model) Lease() storage.Lease {
	m.mu.Lock()
	defer m.mu.Unlock()
	return storage.Lease{Epoch: m.epoch, Until: time.Now().Add(m.lease), Shared: m.shared}
}

func (m *model) PendingCount(context.Context) (storage.PendingCount, error) {
	return storage.PendingCount{}, nil
}

type openKeys struct{}

func (openKeys) Open(_, _, _, _ string) ([]byte, error) { return bytes.Repeat([]byte{1}, 32), nil }

// desk is a dispatcher on a model.
type desk struct {
	*Dispatcher
	t    testing.TB
	m    *model
	w    *wire
	ids  int
	logs bytes.Buffer
	mu   sync.Mutex
	eps  map[int64]*surehook.Endpoint
}

func (k *desk) Write(p []byte) (int, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.logs.Write(p)
}

// begin starts a dispatcher inside a bubble; the caller stops it.
func begin(t testing.TB, change ...func(*Options)) *desk {
	k := &desk{t: t, m: newModel(), eps: map[int64]*surehook.Endpoint{},
		w: &wire{Guard: egress.NewGuard([]netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, nil), sent: map[string]int{}, ids: map[string]int{}}}
	n := 0
	opt := Options{Store: k.m, Client: k.w, Keyring: openKeys{}, Logger: slog.New(slog.NewTextHandler(k, nil)), Now: time.Now, StoreNow: time.Now,
		Random: func() float64 { return 0.5 }, Observe: func(Try) {}, MaxInFlight: 1024, MaxMemory: 32 << 20,
		NewID: func(time.Time) string {
			k.mu.Lock()
			defer k.mu.Unlock()
			n++
			return fmt.Sprintf("%026d", n)
		},
		DisabledEvent: func(*surehook.Endpoint, string, *surehook.Attempt) *surehook.Event { return nil },
		OnDisabled:    func([]*surehook.Endpoint) {},
		Window:        func() storage.Window { return storage.Window{} },
		Clock:         clock.NewGuard(clock.Options{Wall: time.Now}),
		Expired:       func(int64, int) {},
		RecordDelay:   -1, // a test that waits for quiet waits for timers too
		Gone: func(_ context.Context, key int64) *surehook.Endpoint {
			k.m.mu.Lock()
			defer k.m.mu.Unlock()
			if ep := k.eps[key]; ep.Deleted {
				return ep
			}
			return nil
		}}
	for _, f := range change {
		f(&opt)
	}
	opt.Announcer, _ = opt.Store.(storage.Announcer)
	k.Dispatcher = New(opt)
	if err := k.Start(); err != nil {
		t.Fatal(err)
	}
	return k
}

// endpoint makes an endpoint whose host is its key, and gives it to the lanes.
func (k *desk) endpoint(key int64, change ...func(*surehook.Endpoint)) *surehook.Endpoint {
	e := &surehook.Endpoint{Key: key, ID: fmt.Sprintf("whk_%d", key), Version: 1, URL: fmt.Sprintf("http://127.0.0.%d:9000/", key%250+1),
		Profile: "standard", Signature: "v1", Enabled: true, Secrets: surehook.Secrets{Current: "x"},
		Limits: surehook.Limits{Waits: []time.Duration{time.Second, time.Minute, time.Hour}}}
	for _, f := range change {
		f(e)
	}
	k.eps[key] = e
	k.m.set(func() { k.m.off[key] = !e.Enabled })
	k.Update(e)
	return e
}

func host(key int64) string { return fmt.Sprintf("127.0.0.%d", key%250+1) }

// change updates an endpoint as a later version.
func (k *desk) change(key int64, f func(*surehook.Endpoint)) {
	e := *k.eps[key]
	f(&e)
	e.Version++
	k.m.set(func() { k.eps[key] = &e; k.m.off[key] = !e.Enabled || e.Deleted })
	k.Update(&e)
}

// publish appends an event for the endpoints and hands it over.
func (k *desk) publish(size int, keys ...int64) {
	k.ids++
	ev := &surehook.Event{ID: fmt.Sprintf("evt_%d", k.ids), Type: "a", Data: bytes.Repeat([]byte{'1'}, size), OccurredAt: time.Now(), CreatedAt: time.Now()}
	var eps []*surehook.Endpoint
	for _, key := range keys {
		if e := k.eps[key]; e.Enabled && !e.Deleted {
			eps = append(eps, e)
		}
	}
	recalls, targets := k.Recalls(), k.Reserve(eps, size)
	k.HandOff(ev, targets, k.m.append(ev, targets), recalls)
}

func (k *desk) left() int {
	k.m.mu.Lock()
	defer k.m.mu.Unlock()
	return len(k.m.rows)
}

// wrong tells what doesn't add up in a dispatcher at rest.
func (k *desk) wrong() error {
	if n := k.memory.used.Load() + k.memory.queued.Load(); n != 0 {
		return fmt.Errorf("%d bytes are accounted for, of nothing", n)
	}
	if n := k.scheduler.InFlight(); n != 0 {
		return fmt.Errorf("%d grants were not released", n)
	}
	for _, l := range k.lanes {
		if l.state.Busy() {
			return fmt.Errorf("lane %d is busy: %+v", l.key, l.stats())
		}
	}
	return nil
}

func (k *desk) end() {
	k.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if err := k.Stop(ctx); err != nil {
		k.t.Error(err)
	}
}
