package enginetest

import (
	"testing"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/source"
)

// Sources returns a tracker of one Kafka source, "orders" of the tenant acme, which has refused some bodies.
func Sources(t testing.TB, e *engine.Engine, refused ...string) *source.Tracker {
	t.Helper()
	return trackSources(t, e, nil, refused)
}

// SourcesWithOutbox is Sources with a second source, "table", whose outbox table does not exist.
func SourcesWithOutbox(t testing.TB, e *engine.Engine, refused ...string) *source.Tracker {
	t.Helper()
	return trackSources(t, e, []source.Config{{Name: "table", Type: source.TypeOutbox, Outbox: &source.OutboxTable{}}}, refused)
}

func trackSources(t testing.TB, e *engine.Engine, others []source.Config, refused []string) *source.Tracker {
	t.Helper()
	tracker := source.NewTracker(source.TrackerOptions{
		Sources: append([]source.Config{{Name: "orders", Type: source.TypeKafka, Tenant: "acme"}}, others...),
		Store:   engineparts.Of(e).Store,
	})
	for _, body := range refused {
		refusal := source.Refusal{Position: "orders/0/7", Reason: "is not valid JSON", Body: []byte(body)}
		if err := tracker.Statuses()["orders"].Refuse(t.Context(), []source.Refusal{refusal}); err != nil {
			t.Fatal(err)
		}
	}
	return tracker
}

// StoppedOutbox lists an outbox source whose only node has stopped.
func StoppedOutbox(t testing.TB, e *engine.Engine, name string) {
	t.Helper()
	report := storage.SourceReport{
		SourceID: storage.SourceID{Name: name, Type: source.TypeOutbox},
		Node:     storage.SourceNode{Source: name, ID: "stopped", State: string(source.Stopped)},
		Watched:  true,
	}
	if err := engineparts.Of(e).Store.ReportSources(t.Context(), []storage.SourceReport{report}); err != nil {
		t.Fatal(err)
	}
}
