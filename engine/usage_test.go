package engine_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/store/sqlite"
)

// metered is an engine whose usage a test reads.
type metered struct {
	*engine.Engine
	t   *testing.T
	opt engine.Options
}

func startMetered(t *testing.T, opt engine.Options) metered {
	t.Helper()
	testkit.AvoidMidnight()
	opt.AllowNetworks = enginetest.Loopback()
	return metered{enginetest.Start(t, opt), t, opt}
}

func (m metered) check(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

// restart stops the engine, which saves its counts, and starts another on the same store.
func (m metered) restart() metered {
	m.t.Helper()
	m.check(m.Stop(m.t.Context()))
	return startMetered(m.t, m.opt)
}

func (m metered) setQuota(tenant string, quota surehook.Quota) {
	m.t.Helper()
	_, err := m.UpdateTenant(m.t.Context(), tenant, engine.TenantPatch{Quota: &quota}, engine.Actor{})
	m.check(err)
}

func (m metered) subscribe(tenant, url string, types ...string) {
	m.t.Helper()
	_, _, err := m.CreateWebhook(m.t.Context(), enginetest.Scoped(engine.Webhook{Tenant: tenant, URL: url, EventTypes: types}), engine.Actor{})
	m.check(err)
}

func (m metered) stored(tenant string) (total storage.UsageCounts) {
	m.t.Helper()
	rows, err := engineparts.Of(m.Engine).Store.ListUsage(m.t.Context(), storage.UsageQuery{Tenant: tenant, Limit: 100})
	m.check(err)
	for _, r := range rows {
		total = total.Plus(r.UsageCounts)
	}
	return total
}

// publish enqueues a batch, and compares the outcomes with a word for each: ok, duplicate or an error code.
func (m metered) publish(tenant, ids, want string) {
	m.t.Helper()
	var events []surehook.Event
	for id := range strings.FieldsSeq(ids) {
		events = append(events, surehook.Event{ID: id, Tenant: tenant, Type: "a", Data: []byte(`{}`)})
	}
	receipts, err := m.Enqueue(m.t.Context(), events...)
	m.check(err)
	var got []string
	for _, r := range receipts {
		switch {
		case r.Err != nil:
			got = append(got, string(surehook.CodeOf(r.Err)))
		case r.Duplicate:
			got = append(got, "duplicate")
		default:
			got = append(got, "ok")
		}
	}
	if strings.Join(got, " ") != want {
		m.t.Errorf("%s publishes %s: got %v, want %s", tenant, ids, got, want)
	}
}

// quotaModel checks receipts against the events that were accepted before.
type quotaModel struct {
	mu       sync.Mutex
	accepted map[string]bool
	used     storage.UsageCounts
	refused  []storage.UsageCounts
}

func (q *quotaModel) publish(m metered, events []surehook.Event, deliveries int64) {
	q.mu.Lock()
	known := make([]bool, len(events))
	for i, ev := range events {
		known[i] = q.accepted[ev.ID]
	}
	q.mu.Unlock()
	receipts, err := m.Enqueue(m.t.Context(), events...)
	if err != nil {
		m.t.Error(err)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	for i, r := range receipts {
		cost := storage.UsageCounts{Events: 1, Bytes: int64(len(events[i].Data)), Deliveries: deliveries, Attempts: deliveries}
		switch {
		case r.Duplicate:
		case known[i]:
			m.t.Errorf("the repeat of %s is no duplicate: %v", r.ID, r.Err)
		case r.Err == nil:
			q.accepted[r.ID] = true
			q.used = q.used.Plus(cost)
		case surehook.CodeOf(r.Err) == surehook.TenantQuota:
			q.refused = append(q.refused, cost)
		default:
			m.t.Error(r.Err)
		}
	}
}

// Concurrent batches with many repeats never exceed a quota, and no event is refused that would have fitted.
func TestUsageModel(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		m := startMetered(t, engine.Options{Store: enginetest.Open(t, dsn)})
		receiver := receivertest.New(t, nil)
		want := map[string]storage.UsageCounts{}
		var requests int64
		for seed := range uint64(testkit.Size(6, 60)) {
			tenant := fmt.Sprint("t", seed)
			want[tenant] = runQuotaModel(m, tenant, receiver.URL, seed)
			requests += want[tenant].Attempts
		}
		receiver.Wait(t, int(requests))
		m = m.restart()
		for tenant := range want {
			if got := m.stored(tenant); got != want[tenant] {
				t.Errorf("%s: stored %+v, want %+v", tenant, got, want[tenant])
			}
		}
	})
}

func runQuotaModel(m metered, tenant, url string, seed uint64) storage.UsageCounts {
	random := rand.New(rand.NewPCG(seed, 0))
	endpoints := 1 + random.Int64N(2)
	for range endpoints {
		m.subscribe(tenant, url)
	}
	limit := 10 + random.Int64N(20)
	quota := []surehook.Quota{{EventsPerDay: &limit}, {BytesPerDay: new(limit * 30)}, {DeliveriesPerDay: &limit}}[seed%3]
	m.setQuota(tenant, quota)
	fits := func(c storage.UsageCounts) bool {
		return []bool{c.Events <= limit, c.Bytes <= limit*30, c.Deliveries <= limit}[seed%3]
	}
	model := &quotaModel{accepted: map[string]bool{}}
	var publishers sync.WaitGroup
	for publisher := range uint64(8) {
		publishers.Go(func() {
			random := rand.New(rand.NewPCG(seed, publisher+1))
			for range 6 {
				events := make([]surehook.Event, 1+random.IntN(5))
				for i := range events {
					n := random.IntN(60) // other tenants use the same IDs
					events[i] = surehook.Event{ID: fmt.Sprint("e", n), Tenant: tenant, Type: "a", Data: fmt.Appendf(nil, "%q", strings.Repeat("x", n))}
				}
				model.publish(m, events, endpoints)
			}
		})
	}
	publishers.Wait()
	if !fits(model.used) || len(model.refused) == 0 {
		m.t.Errorf("seed %d: used %+v with a limit of %d, and refused %d events", seed, model.used, limit, len(model.refused))
	}
	for _, cost := range model.refused {
		if fits(model.used.Plus(cost)) {
			m.t.Errorf("seed %d: refused %+v, which fits beside %+v", seed, cost, model.used)
		}
	}
	return model.used
}

func TestQuotaFollowsItsSettingsAndTheDay(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		var ahead atomic.Int64
		now := func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
		m := startMetered(t, engine.Options{Store: enginetest.Open(t, dsn), Now: now, DefaultQuota: surehook.Quota{EventsPerDay: new(int64(2))}})
		m.publish("", "p1 p2 p3", "ok ok ok")
		m.publish("acme", "a", "ok")
		m.publish("acme", "a a b b c", "duplicate duplicate ok duplicate tenant_quota")
		_, err := m.Publish(t.Context(), surehook.Event{ID: "a", Tenant: "acme", Type: "other", Data: []byte(`1`)})
		if surehook.CodeOf(err) != surehook.Conflict {
			t.Errorf("other content under an accepted ID: %v", err)
		}

		m.setQuota("acme", surehook.Quota{EventsPerDay: new(int64(3))})
		m.publish("acme", "c d", "ok tenant_quota")
		m = m.restart()
		m.publish("acme", "c d", "duplicate tenant_quota")
		m.setQuota("acme", surehook.Quota{EventsPerDay: new(int64(0))})
		m.publish("acme", "d e", "ok ok")
		m.setQuota("acme", surehook.Quota{})

		ev := surehook.Event{ID: "f", Tenant: "acme", Type: "a", Data: []byte(`{}`)}
		_, err = m.Publish(t.Context(), ev)
		refusal, ok := errors.AsType[*surehook.QuotaError](err)
		if !ok || refusal.Quota != "events_per_day" || refusal.Limit != 2 {
			t.Fatalf("the default does not apply again: %v", err)
		}
		receipts, err := m.EnqueueObserved(t.Context(), ev)
		m.check(err)
		m.check(receipts[0].Err)

		ahead.Store(int64(time.Duration(refusal.RetryAfter) * time.Second))
		m.publish("acme", "g h i", "ok ok tenant_quota")
		m = m.restart()
		_, err = m.OffboardTenant(t.Context(), "acme", engine.Actor{})
		m.check(err)
		if got := m.stored("acme").Events; got != 8 {
			t.Errorf("%d events were counted", got)
		}
	})
}

func TestQuotaEventsAreEmittedOnce(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		m := startMetered(t, engine.Options{Store: enginetest.Open(t, dsn)})
		watcher := receivertest.New(t, nil)
		m.subscribe("", watcher.URL, surehook.TypeQuotaWarning, surehook.TypeQuotaReached)
		m.setQuota("acme", surehook.Quota{BytesPerDay: new(int64(9))})
		if _, err := m.Publish(t.Context(), surehook.Event{Tenant: "acme", Type: "a", Data: []byte(`"never fits"`)}); err == nil {
			t.Error("an event larger than the quota was accepted")
		}
		m.publish("acme", "a b c", "ok ok ok")
		m = m.restart()
		m.publish("acme", "d", "ok")
		m = m.restart()
		watcher.Wait(t, 1)
		for range 2 {
			m.publish("acme", "e", "tenant_quota")
			m = m.restart()
		}
		m.setQuota("last", surehook.Quota{EventsPerDay: new(int64(1))})
		m.publish("last", "a", "ok")
		m = m.restart()

		var got []string
		for _, r := range watcher.Wait(t, 4) {
			var body struct {
				Type string                   `json:"type"`
				Data surehook.OperationalData `json:"data"`
			}
			m.check(json.Unmarshal(r.Body, &body))
			d := body.Data
			got = append(got, fmt.Sprintf("%s %s %s %d%% %d/%d", d.TenantID, body.Type, d.Quota, d.Percent, d.Used, d.Limit))
		}
		slices.Sort(got)
		want := []string{
			"acme surehook:tenant.quota_reached bytes_per_day 100% 8/9", "acme surehook:tenant.quota_warning bytes_per_day 80% 8/9",
			"last surehook:tenant.quota_reached events_per_day 100% 1/1", "last surehook:tenant.quota_warning events_per_day 80% 1/1",
		}
		if !slices.Equal(got, want) {
			t.Errorf("received %q", got)
		}
		if got := m.restart().stored("acme"); got != (storage.UsageCounts{Events: 4, Bytes: 8}) {
			t.Errorf("operational events were counted: %+v", got)
		}
	})
}

func TestUsageCountsRetriesAndTheDataOfTests(t *testing.T) {
	m := startMetered(t, engine.Options{Store: enginetest.SQLite(t)})
	receiver := receivertest.New(t, func(n int, _ receivertest.Request) receivertest.Answer {
		if n == 1 {
			return receivertest.Answer{Status: http.StatusInternalServerError}
		}
		return receivertest.Answer{Status: http.StatusOK}
	})
	ep, _, err := m.CreateWebhook(t.Context(), engine.Webhook{Tenant: "acme", URL: receiver.URL,
		Limits: surehook.Limits{Waits: []time.Duration{100 * time.Millisecond}}}, engine.Actor{})
	m.check(err)
	m.setQuota("acme", surehook.Quota{EventsPerDay: new(int64(1)), BytesPerDay: new(int64(5))})
	m.publish("acme", "a", "ok")
	receiver.Wait(t, 2)
	_, err = m.SendTest(t.Context(), ep.ID, engine.TestEvent{Data: []byte(`123`)}, engine.Actor{})
	m.check(err)
	_, err = m.SendTest(t.Context(), ep.ID, engine.TestEvent{Data: []byte(`1`)}, engine.Actor{})
	if surehook.CodeOf(err) != surehook.TenantQuota {
		t.Errorf("a test with data over the quota: %v", err)
	}
	_, err = m.TestWebhook(t.Context(), ep.ID, engine.Actor{})
	m.check(err)
	want := storage.UsageCounts{Events: 1, Bytes: 5, Deliveries: 1, Attempts: 2}
	testkit.WaitFor(t, time.Minute, "the counts are saved without a stop", func() bool { return m.stored("acme") == want })
}

// The outbox ignores a quota. An event that joins it behind others of its owner does not.
func TestQuotaAndTheOutbox(t *testing.T) {
	store := enginetest.SQLite(t)
	m := startMetered(t, engine.Options{Store: store, APIOnly: true}) // the outbox is not processed
	m.setQuota("acme", surehook.Quota{EventsPerDay: new(int64(2))})
	event := func(id string) surehook.Event {
		return surehook.Event{ID: id, Tenant: "acme", Type: "a", Owner: "order", Data: []byte(`{}`)}
	}
	m.check(store.Tx(t.Context(), func(tx *sqlite.Tx) error {
		_, err := tx.Enqueue(event("a"), event("b"), event("c"))
		return err
	}))
	receipts, err := m.Enqueue(t.Context(), event("d"), event("e"), event("f"), event("a"))
	m.check(err)
	if receipts[1].Err != nil || surehook.CodeOf(receipts[2].Err) != surehook.TenantQuota || !receipts[3].Duplicate {
		t.Errorf("%+v", receipts)
	}
	m.opt.APIOnly = false
	m = m.restart()
	testkit.WaitFor(t, time.Minute, "all accepted events are counted once", func() bool { return m.stored("acme").Events == 5 })
}

func TestQuotaIsSharedByNodes(t *testing.T) {
	testkit.Slow(t)
	dsn := enginetest.Database(t)
	first := startMetered(t, engine.Options{Store: enginetest.Open(t, dsn)})
	second := startMetered(t, engine.Options{Store: enginetest.Open(t, dsn)})
	first.setQuota("acme", surehook.Quota{EventsPerDay: new(int64(1))})
	second.publish("acme", "a b", "ok tenant_quota")

	second.setQuota("other", surehook.Quota{EventsPerDay: new(int64(4))})
	first.publish("other", "a", "ok")
	second.publish("other", "b c d", "ok ok ok")
	first.check(second.Stop(t.Context()))
	// The first node learns the total with a save, which an event beyond the quota causes too.
	receipts, err := first.EnqueueObserved(t.Context(), surehook.Event{Tenant: "other", Type: "a", Data: []byte(`1`)})
	first.check(err)
	first.check(receipts[0].Err)
	first.publish("later", "a", "ok")
	testkit.WaitFor(t, time.Minute, "a save", func() bool { return first.stored("other").Events == 5 })
	first.publish("later", "b", "ok")
	testkit.WaitFor(t, time.Minute, "the end of that save", func() bool { return first.stored("later").Events == 2 })
	first.publish("other", "e", "tenant_quota")
}

func TestALateFilterUsesQuotaOnlyForItsMatches(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		m := startMetered(t, engine.Options{Store: enginetest.Open(t, dsn)})
		m.setQuota("acme", surehook.Quota{DeliveriesPerDay: new(int64(2))})
		ep, _, err := m.CreateWebhook(t.Context(), engine.Webhook{Tenant: "acme", Pull: true, Filter: `event.data.exists(n, n == 1)`}, engine.Actor{})
		m.check(err)
		publish := func(last int) error {
			data := fmt.Appendf(nil, "[%s%d]", strings.Repeat("0,", 500), last) // too long to filter at fan-out
			_, err := m.Publish(t.Context(), surehook.Event{Tenant: "acme", Type: "a", Data: data})
			return err
		}
		for _, last := range []int{0, 0, 0, 1, 0, 0, 0, 1} {
			m.check(publish(last))
		}
		var readers sync.WaitGroup
		for range 4 {
			readers.Go(func() {
				pulled := 0
				for page := (engine.PullPage{More: true}); page.More; { // a page ends early if its filters are slow
					var err error
					if page, err = m.Pull(t.Context(), ep.ID, engine.PullRequest{From: page.Next}); err != nil {
						t.Error(err)
						return
					}
					pulled += len(page.Items)
				}
				if pulled != 2 {
					t.Errorf("pulled %d events, want 2", pulled)
				}
			})
		}
		readers.Wait()
		if err := publish(1); surehook.CodeOf(err) != surehook.TenantQuota {
			t.Errorf("a third match: got %v", err)
		}
		if got := m.restart().stored("acme"); got.Events != 8 || got.Deliveries != 2 {
			t.Errorf("usage is %+v", got)
		}
	})
}

func TestDaysThatAnEarlierReleaseCountedHaveNoReport(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		day := storage.DayOf(b.now()) - 1
		b.restartAfter(fmt.Sprintf(`INSERT INTO surehook.usage_days (day, tenant, partner, events, bytes, deliveries, attempts) VALUES (%d, 'acme', '', 1, 1, 1, 0)`, day))
		store := engineparts.Of(b.Engine).Store
		succeeded := storage.Report{Succeeded: 1}
		rows := []storage.UsageRow{{Tenant: "acme", Day: day, Report: succeeded}, {Tenant: "acme", Day: day + 1, Report: succeeded}}
		if _, err := store.AddUsage(t.Context(), &storage.UsageBatch{Writer: "w", Sequence: 1, Rows: rows}); err != nil {
			t.Fatal(err)
		}
		for rankBy, want := range map[string][]bool{"": {true, false}, "events": {true}} {
			rows, err := store.ListUsage(t.Context(), storage.UsageQuery{RankBy: rankBy, Limit: 9})
			var got []bool
			for _, r := range rows {
				got = append(got, r.Unreported)
			}
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("ranked by %q, the rows are unreported: %v, %v; want %v", rankBy, got, err, want)
			}
		}
	})
}
