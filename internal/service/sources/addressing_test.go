package sources_test

import (
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/testkit/servicetest"
)

func TestASourceKeepsItsOrderAroundAddressedEvents(t *testing.T) {
	s := servicetest.New(t)
	if _, _, err := s.Engine.CreateWebhook(t.Context(), engine.Webhook{Platform: true, UID: "jobs", Pull: true}, engine.Actor{}); err != nil {
		t.Fatal(err)
	}
	message := func(id string, names ...string) sources.SourceMessage {
		return sources.SourceMessage{{Event: surehook.Event{ID: id, Type: "a", Owner: "o", Data: []byte("1"), WebhookIDs: names}}}
	}
	messages := []sources.SourceMessage{message("first"), message("second", "jobs"), message("refused", "unknown"), message("third")}
	if results := must(s.Intake.PublishFromSource(t.Context(), "", messages)); results[2].Refusal == nil {
		t.Errorf("got %+v, want the unknown name refused", results)
	}
	for i, id := range []string{"first", "second", "third"} {
		if got := must(s.Store.Event(t.Context(), nil, id)).Sequence; got != int64(i+1) {
			t.Errorf("the %s event has the sequence number %d, want %d", id, got, i+1)
		}
	}
}

func must[T any](v T, err error) T { return servicetest.Must(v, err) }
