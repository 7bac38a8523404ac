package relay

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/relay/source"
)

// The outcomes of a delivery, as the original counts them. The last two can't
// happen here: they stay at 0, so that dashboards go on working.
const (
	delivered = "delivered"
	retried   = "retry"
	dlq       = "dlq"
	queueFull = "dropped_queue_full"
	closed    = "dropped_channel_closed"
)

// Metrics are the relay's, by the original's names.
type Metrics struct {
	lines       *prometheus.CounterVec
	rejected    *prometheus.CounterVec
	parsed      *prometheus.CounterVec
	enriched    *prometheus.CounterVec
	subscribers *prometheus.CounterVec
	deliveries  *prometheus.CounterVec
	latency     *prometheus.HistogramVec
	build       *prometheus.GaugeVec
}

// NewMetrics makes the metrics of a build.
func NewMetrics(version, sha string) *Metrics {
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
	}
	m := &Metrics{
		lines:       counter("pwrelay_source_lines_total", "Lines read.", "source_id"),
		rejected:    counter("pwrelay_rejected_lines_total", "Lines that look like audit lines but have other text around the object. They also count as not_pw.", "source_id"),
		parsed:      counter("pwrelay_parsed_events_total", "Lines by parse result: audit event (ok), other log line (not_pw) or invalid audit event (error).", "result"),
		enriched:    counter("pwrelay_enricher_calls_total", "Enrichment calls by result.", "enricher", "result"),
		subscribers: counter("pwrelay_subscribers_matched_total", "Events that matched a subscriber's filter.", "subscriber_id"),
		deliveries: counter("pwrelay_deliveries_total", "Delivery attempts by outcome. dropped_queue_full and dropped_channel_closed are always 0.",
			"subscriber_id", "outcome"),
		latency: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "pwrelay_delivery_latency_seconds",
			Help:    "Time from reading a line to the subscriber's 2xx response.",
			Buckets: []float64{.005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300, 600, 3600}}, []string{"subscriber_id"}),
		build: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "pwrelay_build_info", Help: "Build information; always 1."}, []string{"version", "git_sha"}),
	}
	m.build.WithLabelValues(version, sha).Set(1)
	for _, result := range []string{"ok", "not_pw", "error"} {
		m.parsed.WithLabelValues(result)
	}
	return m
}

// Register adds them to a registry, with what is asked of the relay and the
// store at each scrape.
func (m *Metrics) Register(to prometheus.Registerer, ready func() error, e *engine.Engine, log func(error)) error {
	isReady := prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "pwrelay_ready", Help: "1 if the relay can read and store events, otherwise 0."}, func() float64 {
		if ready() != nil {
			return 0
		}
		return 1
	})
	for _, c := range []prometheus.Collector{m.lines, m.rejected, m.parsed, m.enriched, m.subscribers, m.deliveries, m.latency, m.build, isReady,
		deadLetterDepth(engineparts.Of(e).Store, log), backlogDepth(e, log)} {
		if err := to.Register(c); err != nil {
			return err
		}
	}
	return nil
}

// source makes a source's series: one that appears with its first line hides
// that from rate().
func (m *Metrics) source(id string) {
	m.lines.WithLabelValues(id)
	m.rejected.WithLabelValues(id)
}

func (m *Metrics) subscriber(id string) {
	m.subscribers.WithLabelValues(id)
	m.latency.WithLabelValues(id)
	for _, outcome := range []string{delivered, retried, dlq, queueFull, closed} {
		m.deliveries.WithLabelValues(id, outcome)
	}
}

func (m *Metrics) read(id string, b *source.Batch) {
	m.lines.WithLabelValues(id).Add(float64(b.Lines))
	m.rejected.WithLabelValues(id).Add(float64(b.Rejected))
	m.parsed.WithLabelValues("ok").Add(float64(len(b.Events)))
	m.parsed.WithLabelValues("not_pw").Add(float64(b.NotAudit))
	m.parsed.WithLabelValues("error").Add(float64(b.Malformed + b.TooLong))
}

func (m *Metrics) refused() { m.parsed.WithLabelValues("error").Inc() }

func (m *Metrics) matched(id string) { m.subscribers.WithLabelValues(id).Inc() }

// Enriched counts a call of an enrichment.
func (m *Metrics) Enriched(enricher, result string) {
	m.enriched.WithLabelValues(enricher, result).Inc()
}

// Observe counts an attempt at a subscriber.
func (m *Metrics) Observe(t engine.Try) {
	if t.Endpoint.Tenant != Tenant {
		return
	}
	id := t.Endpoint.Description
	switch t.Decision {
	case surehook.DecisionComplete:
		m.deliveries.WithLabelValues(id, delivered).Inc()
		took := t.Attempt.CreatedAt.Add(t.Attempt.Duration).Sub(t.Event.OccurredAt)
		m.latency.WithLabelValues(id).Observe(max(took, 0).Seconds())
	case surehook.DecisionRetry:
		m.deliveries.WithLabelValues(id, retried).Inc()
	case surehook.DecisionFail:
		m.deliveries.WithLabelValues(id, dlq).Inc()
	default: // nothing was attempted
	}
}
