package app

import (
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/mail"
)

// metrics are what Prometheus sees; docs/metrics.md lists them. Every label has a
// small set of values that the code or the operator fixed: never an endpoint, a
// tenant, an owner, a host or an event type.
type metrics struct {
	registry *prometheus.Registry
	classes  config.EventClasses

	attempts  *prometheus.CounterVec
	dead      *prometheus.CounterVec
	ended     *prometheus.CounterVec
	disabled  *prometheus.CounterVec
	emails    *prometheus.CounterVec
	latency   *prometheus.HistogramVec
	queueTime *prometheus.HistogramVec
	blocked   prometheus.Counter
	sealed    atomic.Int64 // attempts without a secret
	faults    atomic.Pointer[engineparts.Faults]
	batchJobs prometheus.Histogram
	batchTime prometheus.Histogram
	batchErrs prometheus.Counter
}

// latencies are bounds in seconds. 30 and 120 are those of the service level, a day
// is that of events that must have arrived.
var latencies = []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 120, 600, 3600, 21600, 86400, 259200}

func newMetrics(l *lines, classes config.EventClasses) *metrics {
	counter := func(name, help string) prometheus.CounterOpts { return prometheus.CounterOpts{Name: name, Help: help} }
	m := &metrics{
		registry: prometheus.NewRegistry(),
		classes:  classes,
		attempts: prometheus.NewCounterVec(counter("webhook_attempts_total", "Attempts, including tests, by result: succeeded or the error code."), []string{"result"}),
		dead: prometheus.NewCounterVec(counter("webhook_dead_total", "Deliveries that failed after their last attempt. With the pylota profile, also those of a disabled endpoint or held past the replay window."),
			[]string{"event_class"}),
		ended:    prometheus.NewCounterVec(counter("surehook_ended_total", "Deliveries that failed without an attempt, by error code."), []string{"code"}),
		disabled: prometheus.NewCounterVec(counter("webhook_disabled_total", "Endpoints disabled automatically, by reason: failing or gone."), []string{"reason"}),
		emails:   prometheus.NewCounterVec(counter("surehook_emails_total", "Attempts to send email, by result: sent, deferred (a temporary error) or rejected (a permanent error)."), []string{"result"}),
		latency: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "webhook_delivery_latency_seconds", Buckets: latencies,
			Help: "Time from an event's occurred_at to the endpoint's first 2xx response, by the outcome of the first attempt."},
			[]string{"event_class", "first_attempt"}),
		queueTime: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "surehook_queue_delay_seconds", Buckets: latencies,
			Help: "Time from when a delivery became due to the start of its first attempt, if that succeeded. It excludes delays by holds, failures and Retry-After, and endpoints with their own rate, cap or batches."},
			[]string{"event_class"}),
		blocked: prometheus.NewCounter(counter("webhook_ssrf_blocked_total", "Attempts blocked by the SSRF guard.")),
		batchJobs: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "store_batch_jobs",
			Help: "Writes per store transaction.", Buckets: prometheus.ExponentialBuckets(1, 2, 10)}),
		batchTime: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "store_batch_seconds",
			Help: "Duration of store transactions.", Buckets: prometheus.ExponentialBuckets(0.00025, 2, 15)}),
		batchErrs: prometheus.NewCounter(counter("store_batch_errors_total", "Failed store transactions.")),
	}
	dropped := prometheus.NewCounterFunc(counter("surehook_log_lines_dropped_total", "Log lines dropped because the log reader was too slow."),
		func() float64 { return float64(l.drops()) })
	sealed := prometheus.NewCounterFunc(counter("surehook_secret_unavailable_total", "Requests not sent because the endpoint's secret cannot be decrypted, whether or not they used an attempt."),
		m.withoutSecret)
	m.registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), dropped,
		m.attempts, m.dead, m.ended, m.disabled, m.emails, m.latency, m.queueTime, m.blocked, sealed, m.batchJobs, m.batchTime, m.batchErrs)
	m.begin()
	return m
}

// begin makes the series that alerts ask for: one that appears with its first
// event hides that event from rate().
func (m *metrics) begin() {
	m.attempts.WithLabelValues("succeeded")
	for _, code := range []surehook.Code{surehook.EndpointDisabled, surehook.EventUnavailable, surehook.InboxFull, surehook.SessionEnded,
		surehook.ExpiredSentinel, surehook.RemovedSentinel, surehook.SentinelFull, surehook.EventIDConflict, surehook.EventInvalid} {
		m.ended.WithLabelValues(string(code))
	}
	for _, reason := range []string{surehook.ReasonFailing, surehook.ReasonGone} {
		m.disabled.WithLabelValues(reason)
	}
	for _, result := range []string{mail.Sent, mail.Deferred, mail.Rejected} {
		m.emails.WithLabelValues(result)
	}
	for _, class := range m.classes.Names() {
		m.dead.WithLabelValues(class)
		m.queueTime.WithLabelValues(class)
		for _, first := range []bool{true, false} {
			m.latency.WithLabelValues(class, firstAttempt(first))
		}
	}
}

// firstAttempt is the label of deliveries whose first attempt succeeded, or
// failed. The service level counts the former alone: a receiver's outage is none
// of ours.
func firstAttempt(succeeded bool) string {
	if succeeded {
		return "succeeded"
	}
	return "failed"
}

// handler serves the metrics.
func (m *metrics) handler() http.Handler {
	return promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{MaxRequestsInFlight: 4, Timeout: 10 * time.Second})
}

func (m *metrics) withoutSecret() float64 {
	count := m.sealed.Load()
	if faults := m.faults.Load(); faults != nil {
		count += (*faults).WithheldForSecrets()
	}
	return float64(count)
}

// attempt counts one attempt.
func (m *metrics) attempt(t engine.Try) {
	result := string(t.Attempt.Code)
	if t.Attempt.Code == surehook.OK {
		result = "succeeded"
	}
	m.attempts.WithLabelValues(result).Inc()
	switch t.Attempt.Code {
	case surehook.SSRFBlocked:
		m.blocked.Inc()
	case surehook.SecretUnavailable:
		m.sealed.Add(1)
	default:
	}
	if delay, counts := queueDelay(t); counts {
		m.queueTime.WithLabelValues(m.classes.Of(t.Attempt.EventType)).Observe(delay.Seconds())
	}
}

// queueDelay returns how long Surehook itself delayed a successful first attempt. Unlike the
// latency from occurred_at, a publisher or an endpoint's owner cannot choose it.
func queueDelay(t engine.Try) (delay time.Duration, counts bool) {
	if !t.First || t.Decision != surehook.DecisionComplete {
		return 0, false
	}
	ownLimits := t.Endpoint.Limits.Rate > 0 || t.Endpoint.Limits.Concurrency > 0 || t.Endpoint.Batch.Enabled()
	if ownLimits || t.Blocked {
		return 0, false
	}
	since := t.Due
	if t.Endpoint.UpdatedAt.After(since) { // the update may have ended a pause that this node never saw
		since = t.Endpoint.UpdatedAt
	}
	return max(t.Attempt.CreatedAt.Sub(since), 0), true
}

// arrived measures one delivery.
func (m *metrics) arrived(a engine.Arrival) {
	if !a.DeliverAt.IsZero() {
		return // its delay was intended
	}
	m.latency.WithLabelValues(m.classes.Of(a.Attempt.EventType), firstAttempt(a.Attempt.Number == 1)).Observe(a.Latency().Seconds())
}

// died counts new dead letters.
func (m *metrics) died(byType map[string]int) {
	for typ, n := range byType {
		m.dead.WithLabelValues(m.classes.Of(typ)).Add(float64(n))
	}
}

// endedBy counts deliveries that ended without an attempt.
func (m *metrics) endedBy(why surehook.Code, n int) {
	m.ended.WithLabelValues(string(why)).Add(float64(n))
}

// batch counts one transaction of the store.
func (m *metrics) batch(jobs int, took time.Duration, err error) {
	m.batchJobs.Observe(float64(jobs))
	m.batchTime.Observe(took.Seconds())
	if err != nil {
		m.batchErrs.Inc()
	}
}

// clockOffsetGauge is always 0 on SQLite, which uses this process's clock.
func clockOffsetGauge(cluster storage.Cluster) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "surehook_clock_offset_seconds",
		Help: "How far this node's clock is ahead of the database's; negative if it is behind."}, func() float64 {
		if cluster != nil {
			return cluster.ClockOffset().Seconds()
		}
		return 0
	})
}
