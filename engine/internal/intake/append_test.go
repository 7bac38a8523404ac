package intake_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/engine/internal/intake"
	"github.com/surehook/surehook/engine/internal/meter"
	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// lanes stands in for the dispatcher, and counts the reservations that are still open.
type lanes struct {
	intake.Lanes
	reserved, delivered int
}

func (l *lanes) Reserve(endpoints []*surehook.Endpoint, _ int) (targets []storage.Target) {
	for _, ep := range endpoints {
		targets = append(targets, storage.Target{EndpointKey: ep.Key})
	}
	l.reserved += len(targets)
	return targets
}

func (l *lanes) Cancel(targets []storage.Target) { l.reserved -= len(targets) }
func (l *lanes) Recalls() int64                  { return 0 }

func (l *lanes) HandOff(_ *surehook.Event, targets []storage.Target, rows []storage.Delivery, _ int64) {
	l.reserved -= len(targets)
	l.delivered += len(rows)
}

// config reloads an index from the store.
type config struct {
	intake.Config
	store storage.Store
	index *fanout.Index
}

func (c config) Generation() int64 { return c.store.Lease().Generation }

func (c config) Reload(ctx context.Context) error {
	changed, version, err := storage.ChangedEndpoints(ctx, c.store, c.index.Version())
	c.index.Apply(changed, version)
	return err
}

func TestAppendRoutesByTheStoredConfigurationAndSettlesEveryReservation(t *testing.T) {
	ctx := t.Context()
	store := enginetest.SQLite(t)
	index := fanout.New()
	log := slog.New(slog.DiscardHandler)
	usage := meter.New(meter.Options{Store: store, Writer: "test", Partner: index.Partner, Noticed: func() {}, Now: time.Now, Logger: log})
	t.Cleanup(func() { _ = usage.Close() })
	l := &lanes{}
	appender := &intake.Appender{Store: store, Index: index, Config: config{store: store, index: index}, Lanes: l,
		Rules: &intake.Rules{Index: index}, Wide: &intake.Wide{}, Meter: usage, Expressions: expr.NewEvaluator(), Log: log, Retire: func([]int64) {},
		NoteAccepted: func(context.Context, time.Time) error { return nil }}
	for i, step := range []struct {
		newEndpoint, event string
		deliveries         int
	}{
		{"whk_1", "first", 1},
		{"whk_2", "second", 2},
		{"whk_3", "second", 0}, // a duplicate
	} {
		ep := &surehook.Endpoint{ID: step.newEndpoint, Version: 1, URL: "https://example.com/", EventTypes: []string{"*"}, Enabled: true}
		if err := store.CreateEndpoint(ctx, ep, 0, nil); err != nil {
			t.Fatal(err)
		}
		l.delivered = 0
		result, err := appender.Append(ctx, []*surehook.Event{{ID: step.event, Type: "a", Data: []byte("1"), OccurredAt: time.Now()}}, intake.Mode{})
		if err != nil {
			t.Fatal(err)
		}
		if result.Deliveries(0) != step.deliveries || l.delivered != step.deliveries || l.reserved != 0 {
			t.Errorf("step %d: %d deliveries, want %d; lanes %+v", i, result.Deliveries(0), step.deliveries, l)
		}
	}
}
