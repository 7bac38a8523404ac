package sources_test

import (
	"context"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/testkit/servicetest"
)

// duringUpgrade refuses webhook_ids as PostgreSQL does while an older node runs.
type duringUpgrade struct{ storage.Addressing }

func (duringUpgrade) Allow(context.Context) error {
	return surehook.Errorf(surehook.Conflict, "an older node is registered")
}

func TestASourceWaitsAtAnAddressedEventDuringAnUpgrade(t *testing.T) {
	s := servicetest.New(t)
	if _, _, err := s.Engine.CreateWebhook(t.Context(), engine.Webhook{Platform: true, UID: "jobs", Pull: true}, engine.Actor{}); err != nil {
		t.Fatal(err)
	}
	message := func(id string, names ...string) sources.SourceMessage {
		return sources.SourceMessage{{Event: surehook.Event{ID: id, Type: "a", Owner: "o", Data: []byte("1"), WebhookIDs: names}}}
	}
	messages := []sources.SourceMessage{message("first"), message("second", "jobs"), message("refused", "unknown"), message("third")}
	caps := engineparts.Of(s.Engine).Capabilities
	upgraded := caps.Addressing
	caps.Addressing = duringUpgrade{upgraded}
	if results, err := s.Intake.PublishFromSource(t.Context(), "", messages); len(results) != 1 || err == nil {
		t.Fatalf("during the upgrade: got %+v and %v, want one result and an error", results, err)
	}
	caps.Addressing = upgraded
	if results := must(s.Intake.PublishFromSource(t.Context(), "", messages[1:])); results[1].Refusal == nil {
		t.Errorf("after the upgrade: got %+v, want the unknown name refused", results)
	}
	for i, id := range []string{"first", "second", "third"} {
		if got := must(s.Store.Event(t.Context(), nil, id)).Sequence; got != int64(i+1) {
			t.Errorf("the %s event has the sequence number %d, want %d", id, got, i+1)
		}
	}
}

func must[T any](v T, err error) T { return servicetest.Must(v, err) }
