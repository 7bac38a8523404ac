package app

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/background"
)

// watch adds what is asked of the engine and its store at each scrape.
func (m *metrics) watch(e *engine.Engine) {
	parts := engineparts.Of(e)
	jobs := func() []background.Progress {
		return append(parts.Background.Runner.Progress(), parts.Store.Jobs().Progress()...)
	}
	m.registry.MustRegister(&backlog{store: engineparts.Of(e).Store, unsent: parts.Store, jobs: jobs,
		stats: e.Stats, pulls: e.PullStats, sentinels: e.SentinelCounts, now: time.Now})
	m.registry.MustRegister(clockOffsetGauge(parts.Store.Cluster()))
	m.registry.MustRegister(storeUpGauge(e))
	expired := prometheus.CounterOpts{Name: "surehook_expired_deliveries_total",
		Help: "Pending deliveries and unread inbox events that this node ended because their event passed its retention period or replay window."}
	m.registry.MustRegister(prometheus.NewCounterFunc(expired, func() float64 { return float64(parts.Background.Expired()) }))
}

const (
	backlogAge     = 5 * time.Second // of a count that is served again
	backlogTimeout = 2 * time.Second
)

var (
	pendingDesc = prometheus.NewDesc("surehook_pending", "Pending deliveries by state: owned (queued on a node), due, held (endpoint or installation paused, URL untested, or tenant or partner suspended) or waiting (retrying, or of a scheduled event).", []string{"state"}, nil)
	ageDesc     = prometheus.NewDesc("outbox_undispatched_age_seconds", "Age of the oldest unread event from surehook.enqueue, including rejected events that await a retry; 0 if there is none.", nil, nil)
	dueDesc     = prometheus.NewDesc("surehook_oldest_due_seconds", "How long the oldest delivery in the state due has been overdue; 0 if there is none.", nil, nil)
	unsentDesc  = prometheus.NewDesc("surehook_oldest_unsent_seconds", "How long the oldest delivery without an attempt has been waiting, including at ordered endpoints; 0 if there is none. It excludes held deliveries, scheduled events and inboxes.", nil, nil)
	jobAgeDesc  = prometheus.NewDesc("surehook_job_last_success_age_seconds", "Time since a background job last succeeded on this node, or since the node took it on. Only the leader reports the jobs that run on one node.", []string{"name"}, nil)
	lanesDesc   = prometheus.NewDesc("surehook_lanes", "Endpoints with a delivery queue on this node.", nil, nil)
	queuedDesc  = prometheus.NewDesc("surehook_lane_rows", "Deliveries queued in memory.", nil, nil)
	bytesDesc   = prometheus.NewDesc("surehook_lane_bytes", "Event data queued in memory.", nil, nil)
	flightDesc  = prometheus.NewDesc("surehook_in_flight", "Requests in flight.", nil, nil)
	failingDesc = prometheus.NewDesc("surehook_webhooks_failing", "Endpoints in the state failing: enabled, not paused, and with 4 or more failures in a row.", nil, nil)
	leasesDesc  = prometheus.NewDesc("surehook_node_leases", "Node leases by state: live, or expired (the node stopped responding and its deliveries are not released yet).", []string{"state"}, nil)
	inboxDesc   = prometheus.NewDesc("surehook_inbox_events", "Unacknowledged events in inboxes. They also count as waiting in surehook_pending.", nil, nil)
	inboxBytes  = prometheus.NewDesc("surehook_inbox_bytes", "Size of the event data in inboxes.", nil, nil)
	inboxAge    = prometheus.NewDesc("surehook_inbox_oldest_age_seconds", "Age of the oldest event in an inbox; 0 if there is none.", nil, nil)
	readersDesc = prometheus.NewDesc("surehook_pull_readers", "Open long polls and streams on this node.", nil, nil)
	pulledDesc  = prometheus.NewDesc("surehook_pulled_total", "Inbox events by step: given (returned to a reader, including repeats) or acknowledged.", []string{"step"}, nil)
	watchesDesc = prometheus.NewDesc("surehook_sentinels", "Sentinels by status: active, paused, expired, orphaned or error.", []string{"status"}, nil)
	breakerDesc = prometheus.NewDesc("surehook_breakers", "Endpoint queues by circuit breaker state: closed, open or half_open.", []string{"state"}, nil)
)

// backlog samples the queue at a scrape. The store is asked once in a few
// seconds, whoever scrapes however often: counting a million rows isn't free.
type backlog struct {
	store     backlogStore
	unsent    storage.Backlog
	jobs      func() []background.Progress
	stats     func() engine.Stats
	pulls     func() engine.PullStats
	sentinels func() map[surehook.SentinelStatus]int
	now       func() time.Time

	mu    sync.Mutex
	at    time.Time
	seen  sample
	known bool
}

type backlogStore interface {
	storage.Backlog
	storage.Inboxes
	storage.Runtime
}

// sample is one look at the store.
type sample struct {
	storage.PendingCount
	storage.Counts
	undispatched, due time.Duration       // of the oldest of each
	unsent            *time.Duration      // nil if the store did not say in time
	inbox             surehook.InboxState // of all together
	oldest            time.Duration       // of what waits there
}

// Describe implements prometheus.Collector.
func (b *backlog) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{pendingDesc, ageDesc, dueDesc, unsentDesc, jobAgeDesc, failingDesc, leasesDesc, inboxDesc, inboxBytes, inboxAge, readersDesc, pulledDesc, lanesDesc, queuedDesc, bytesDesc, flightDesc, watchesDesc, breakerDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (b *backlog) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	if seen, ok := b.sample(); ok {
		gauge(pendingDesc, float64(seen.Owned), "owned")
		gauge(pendingDesc, float64(seen.Due), "due")
		gauge(pendingDesc, float64(seen.Waiting), "waiting")
		gauge(pendingDesc, float64(seen.Held), "held")
		gauge(ageDesc, seen.undispatched.Seconds())
		gauge(dueDesc, seen.due.Seconds())
		if seen.unsent != nil {
			gauge(unsentDesc, seen.unsent.Seconds())
		}
		gauge(failingDesc, float64(seen.Failing))
		gauge(leasesDesc, float64(seen.Leases), "live")
		gauge(leasesDesc, float64(seen.ExpiredLeases), "expired")
		gauge(inboxDesc, float64(seen.inbox.Events))
		gauge(inboxBytes, float64(seen.inbox.Bytes))
		gauge(inboxAge, seen.oldest.Seconds())
	}
	for _, job := range b.jobs() {
		gauge(jobAgeDesc, job.Age.Seconds(), job.Job)
	}
	standing := b.sentinels()
	for _, status := range surehook.SentinelStatuses {
		gauge(watchesDesc, float64(standing[status]), string(status))
	}
	p := b.pulls()
	gauge(readersDesc, float64(p.Readers))
	ch <- prometheus.MustNewConstMetric(pulledDesc, prometheus.CounterValue, float64(p.Given), "given")
	ch <- prometheus.MustNewConstMetric(pulledDesc, prometheus.CounterValue, float64(p.Acked), "acknowledged")
	s := b.stats()
	gauge(lanesDesc, float64(s.Lanes))
	gauge(queuedDesc, float64(s.Queued))
	gauge(bytesDesc, float64(s.Bytes))
	gauge(flightDesc, float64(s.InFlight))
	gauge(breakerDesc, float64(s.Closed), "closed")
	gauge(breakerDesc, float64(s.Open), "open")
	gauge(breakerDesc, float64(s.HalfOpen), "half_open")
}

// sample counts, or gives a recent count. While the store can't be asked there
// is none: a stale one would look like calm.
func (b *backlog) sample() (sample, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := b.now()
	if !b.at.IsZero() && now.Sub(b.at) < backlogAge {
		return b.seen, b.known
	}
	ctx, cancel := context.WithTimeout(context.Background(), backlogTimeout)
	defer cancel()
	seen, err := b.look(ctx, now)
	b.at, b.known = now, err == nil
	if err == nil {
		seen.unsent = b.unsentAge(now)
		b.seen = seen
	}
	return b.seen, b.known
}

// unsentAge has its own timeout, so that a huge backlog does not hide the other figures.
func (b *backlog) unsentAge(now time.Time) *time.Duration {
	ctx, cancel := context.WithTimeout(context.Background(), backlogTimeout)
	defer cancel()
	oldest, err := b.unsent.OldestUnsent(ctx)
	if err != nil {
		return nil
	}
	if oldest.IsZero() {
		return new(time.Duration)
	}
	return new(max(now.Sub(oldest), 0))
}

func (b *backlog) look(ctx context.Context, now time.Time) (s sample, err error) {
	if s.PendingCount, err = b.store.PendingCount(ctx); err != nil {
		return s, err
	}
	if s.Counts, err = b.store.Counts(ctx); err != nil {
		return s, err
	}
	inboxes, err := b.store.InboxStates(ctx)
	if err != nil {
		return s, err
	}
	for _, in := range inboxes {
		s.inbox.Events += in.Events
		s.inbox.Bytes += in.Bytes
		if !in.Oldest.IsZero() {
			s.oldest = max(s.oldest, now.Sub(in.Oldest))
		}
	}
	if !s.OldestDue.IsZero() {
		s.due = max(now.Sub(s.OldestDue), 0)
	}
	if !s.Undispatched.IsZero() {
		s.undispatched = max(now.Sub(s.Undispatched), 0)
	}
	return s, nil
}
