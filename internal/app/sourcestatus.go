package app

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/source"
)

// trackSources must run before the sources start, so that it stops after them.
func (a *App) trackSources(ctx context.Context, cfg config.Config, e *engine.Engine, m *metrics) *source.Tracker {
	store := engineparts.Of(e).Store
	tracker := source.NewTracker(source.TrackerOptions{Sources: cfg.Sources, Store: store, Shared: store.Cluster() != nil, Retain: engineparts.Of(e).Retain,
		Restored: func() bool {
			pause, _ := engineparts.Of(e).WatchPause()
			return pause != nil && pause.Restored
		},
		Clock: engineparts.Of(e).Background.Clock, Logger: a.log, Trigger: a.trigger("source status")})
	tracker.Start(ctx)
	a.stack.push("the status of sources", func(ctx context.Context) error {
		tracker.Stop(ctx)
		return nil
	})
	m.registry.MustRegister(sourceMetrics{tracker: tracker, watchPause: engineparts.Of(e).WatchPause})
	return tracker
}

var (
	sourceMessagesMetric = prometheus.NewDesc("surehook_source_messages_total",
		"Messages that this node took from a source, by result: accepted, duplicate, refused or skipped.", []string{"source", "result"}, nil)
	sourceStateMetric = prometheus.NewDesc("surehook_source_state",
		"1 for a source's state on this node, and 0 for the others: connecting, running, disconnected or blocked.", []string{"source", "state"}, nil)
	sourceFailureMetric = prometheus.NewDesc("surehook_source_failure",
		"1 for the reason why a source fails on this node, and 0 for the others: broker, credentials, permission, not_found, queue_type, setup, store, transform, messages, signature or second_reader. The reason stopped exists only while no node runs an outbox source, on the nodes that notice it.",
		[]string{"source", "reason"}, nil)
	sourceBudgetMetric = prometheus.NewDesc("surehook_source_refusal_budget_ratio",
		"The share of its space for refused messages that a source has used. The limit is always space. Every node reports the total, so use max.",
		[]string{"source", "limit"}, nil)
	sourceLagMetric = prometheus.NewDesc("surehook_source_lag_messages",
		"Messages waiting in a source's broker or outbox table, or -1 if unknown. Every node that knows reports the whole lag, so use max.", []string{"source"}, nil)
	sourceLagAgeMetric = prometheus.NewDesc("surehook_source_lag_seconds",
		"How long the first waiting row of an outbox table has waited. Nodes that do not read the table report 0, so use max.", []string{"source"}, nil)
	sourceRefusedRowsMetric = prometheus.NewDesc("surehook_source_refused_rows",
		"Rows of an outbox table that have an error. Nodes that do not read the table report 0, so use max.", []string{"source"}, nil)
)

// sourceMetrics collects the statuses of this node's sources, and the outbox sources that no node runs.
type sourceMetrics struct {
	tracker    *source.Tracker
	watchPause func() (*storage.Pause, <-chan struct{})
}

// Describe implements prometheus.Collector.
func (sourceMetrics) Describe(out chan<- *prometheus.Desc) {
	out <- sourceMessagesMetric
	out <- sourceStateMetric
	out <- sourceFailureMetric
	out <- sourceBudgetMetric
	out <- sourceLagMetric
	out <- sourceLagAgeMetric
	out <- sourceRefusedRowsMetric
}

func oneIfEqual[T comparable](a, b T) float64 {
	if a == b {
		return 1
	}
	return 0
}

// Collect implements prometheus.Collector.
func (m sourceMetrics) Collect(out chan<- prometheus.Metric) {
	if pause, _ := m.watchPause(); pause != nil && pause.Restored {
		return // the sources are not read on purpose, and must raise no alert
	}
	for _, name := range m.tracker.Unread() {
		out <- prometheus.MustNewConstMetric(sourceFailureMetric, prometheus.GaugeValue, 1, name, string(source.ReasonStopped))
	}
	for name, status := range m.tracker.Statuses() {
		current, lag, c := status.Local()
		for result, n := range map[string]int64{"accepted": c.Accepted, "duplicate": c.Duplicate, "refused": c.Refused, "skipped": c.Skipped} {
			out <- prometheus.MustNewConstMetric(sourceMessagesMetric, prometheus.CounterValue, float64(n), name, result)
		}
		for _, state := range source.ActiveStates {
			out <- prometheus.MustNewConstMetric(sourceStateMetric, prometheus.GaugeValue, oneIfEqual(state, current), name, string(state))
		}
		failure := status.Reason()
		for _, reason := range source.Reasons {
			out <- prometheus.MustNewConstMetric(sourceFailureMetric, prometheus.GaugeValue, oneIfEqual(reason, failure), name, string(reason))
		}
		out <- prometheus.MustNewConstMetric(sourceBudgetMetric, prometheus.GaugeValue, status.Budget().Space, name, "space")
		out <- prometheus.MustNewConstMetric(sourceLagMetric, prometheus.GaugeValue, float64(max(lag, -1)), name)
		if rows, ok := status.Outbox(); ok {
			out <- prometheus.MustNewConstMetric(sourceLagAgeMetric, prometheus.GaugeValue, float64(rows.LagMillis)/1000, name)
			out <- prometheus.MustNewConstMetric(sourceRefusedRowsMetric, prometheus.GaugeValue, float64(rows.Refused), name)
		}
	}
}
