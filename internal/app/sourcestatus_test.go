package app

import (
	"log/slog"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestNodeWithoutSourcesHasAMetricForAnUnreadOutbox(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		e := enginetest.New(t, engine.Options{})
		enginetest.StoppedOutbox(t, e, "shop")
		tracker := source.NewTracker(source.TrackerOptions{Store: engineparts.Of(e).Store, Logger: slog.New(slog.DiscardHandler)})
		tracker.Start(t.Context())
		defer tracker.Stop(t.Context())
		registry := prometheus.NewPedanticRegistry()
		registry.MustRegister(sourceMetrics{tracker: tracker, watchPause: func() (*storage.Pause, <-chan struct{}) { return nil, nil }})

		<-time.After(75 * time.Second)
		families, err := registry.Gather()
		if err != nil || len(families) != 1 {
			t.Fatalf("the metrics are %v (%v), want only surehook_source_failure", families, err)
		}
		metric := families[0].GetMetric()[0]
		got := [...]any{families[0].GetName(), metric.GetLabel()[0].GetValue(), metric.GetLabel()[1].GetValue(), metric.GetGauge().GetValue()}
		if want := [...]any{"surehook_source_failure", "stopped", "shop", 1.0}; got != want {
			t.Errorf("the metric is %v, want %v", got, want)
		}
	})
}
