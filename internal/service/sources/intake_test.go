package sources_test

import (
	"context"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/servicetest"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

// unreliableStore fails some appends, before or after the commit.
type unreliableStore struct {
	storage.Store
	random *rand.Rand
}

func (s *unreliableStore) Append(ctx context.Context, r storage.AppendRequest) ([]storage.Appended, error) {
	switch s.random.IntN(4) {
	case 0:
		return nil, surehook.Errorf(surehook.Internal, "refused")
	case 1:
		_, err := s.Store.Append(ctx, r)
		return nil, surehook.Errorf(surehook.Unavailable, "outcome unknown").WithCause(err)
	}
	return s.Store.Append(ctx, r)
}

func TestSourceEventsSurviveStoreFailuresInOrder(t *testing.T) {
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 34))
		store := &unreliableStore{Store: enginetest.SQLite(t), random: random}
		s := service.New(service.Options{Engine: enginetest.Start(t, engine.Options{Store: store})})
		events := make([]sources.SourceMessage, 40)
		bad := make([]bool, len(events))
		for i := range events {
			ev := surehook.Event{ID: sources.SourceEventID("in", strconv.Itoa(i)), Type: "count", Owner: "o", Data: []byte(`{}`)}
			switch random.IntN(8) {
			case 0:
				ev.Type = "not a type"
			case 1:
				ev.Tenant = "globex"
			}
			bad[i] = ev.Type != "count" || ev.Tenant != ""
			events[i] = sources.SourceMessage{{Event: ev, Redelivery: true}}
		}
		var results []sources.SourceResult
		for len(results) < len(events) {
			rest := events[len(results):]
			more, _ := s.Intake.PublishFromSource(t.Context(), "acme", rest[:1+random.IntN(len(rest))]) // the loop repeats what failed
			results = append(results, more...)
		}
		var sequence int64
		for i, r := range results {
			if (r.Refusal != nil) != bad[i] {
				t.Fatalf("seed %d: event %d has the refusal %v", seed, i, r.Refusal)
			}
			if bad[i] {
				continue
			}
			sequence++
			if got := must(store.Event(t.Context(), new("acme"), events[i][0].Event.ID)).Sequence; got != sequence {
				t.Fatalf("seed %d: event %d has the sequence number %d, want %d", seed, i, got, sequence)
			}
		}
		s.Close(t.Context())
	}
}

func TestOtherContentIsADuplicateOnlyForARedelivery(t *testing.T) {
	s := servicetest.New(t)
	event := func(data string, redelivery bool) sources.SourceMessage {
		return sources.SourceMessage{{Event: surehook.Event{ID: "same", Type: "count", Data: []byte(data)}, Redelivery: redelivery}}
	}
	results := must(s.Intake.PublishFromSource(t.Context(), "", []sources.SourceMessage{event("1", true), event("2", true), event("3", false)}))
	if results[0] != (sources.SourceResult{}) || results[1] != (sources.SourceResult{Duplicate: true}) || results[2].Refusal == nil {
		t.Errorf("results: %+v", results)
	}
}

func TestSourceEventsIgnoreTheQuota(t *testing.T) {
	s := service.New(service.Options{Engine: enginetest.Start(t, engine.Options{DefaultQuota: surehook.Quota{BytesPerDay: new(int64(1))}})})
	event := sources.SourceMessage{{Event: surehook.Event{ID: "large", Type: "count", Data: []byte(`1234`)}}}
	if results := must(s.Intake.PublishFromSource(t.Context(), "acme", []sources.SourceMessage{event})); results[0] != (sources.SourceResult{}) {
		t.Errorf("results: %+v", results)
	}
}

func TestRedeliveryIsADuplicateAfterASchemaChange(t *testing.T) {
	s := servicetest.New(t)
	event := func(id string) sources.SourceMessage {
		return sources.SourceMessage{{Event: surehook.Event{ID: id, Type: "count", Data: []byte(`1`)}, Redelivery: true}}
	}
	must(s.Intake.PublishFromSource(t.Context(), "acme", []sources.SourceMessage{event("stored")}))
	strict := &surehook.EventType{Name: "count", Schema: []byte(`{"type":"object"}`), Validate: true}
	if err := storetest.PutEventType(t.Context(), s.Store, strict, nil); err != nil {
		t.Fatal(err)
	}
	engineparts.Of(s.Engine).EventTypes.Invalidate()
	results := must(s.Intake.PublishFromSource(t.Context(), "acme", []sources.SourceMessage{event("stored"), event("new")}))
	if !results[0].Duplicate || results[1].Refusal == nil {
		t.Errorf("results: %+v", results)
	}
}

func TestAListIsStoredWholeOrNotAtAll(t *testing.T) {
	s := servicetest.New(t)
	event := func(id, tenant, data string) sources.SourceEvent {
		return sources.SourceEvent{Event: surehook.Event{ID: id, Tenant: tenant, Type: "count", Data: []byte(data)}}
	}
	publish := func(m ...sources.SourceEvent) sources.SourceResult {
		return must(s.Intake.PublishFromSource(t.Context(), "", []sources.SourceMessage{m}))[0]
	}
	publish(event("taken", "acme", "1"))
	for name, bad := range map[string]sources.SourceEvent{
		"no data":     event("other", "acme", ""),
		"a used ID":   event("taken", "acme", "2"),
		"an ID twice": event("new", "acme", "2"),
	} {
		if result := publish(event("new", "acme", "1"), bad); result.Refusal == nil {
			t.Errorf("%s: %+v", name, result)
		}
		if _, err := s.Store.Event(t.Context(), nil, "new"); surehook.CodeOf(err) != surehook.NotFound {
			t.Fatalf("%s: the valid event was stored: %v", name, err)
		}
	}
	for _, want := range []sources.SourceResult{{}, {Duplicate: true}} {
		if got := publish(event("new", "acme", "1"), event("taken", "acme", "1"), event("new", "globex", "2")); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
	must(s.Store.Event(t.Context(), new("globex"), "new"))
}
