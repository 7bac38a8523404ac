package request

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/expr"
)

func TestEveryTimeOfOccurrenceGivesAULID(t *testing.T) {
	ep := &surehook.Endpoint{Profile: "purple-wolf"}
	for _, ms := range []int64{-1 << 50, -1, 0, 1 << 48, 1 << 55} {
		if id := WebhookID(ep, &surehook.Event{ID: "order-42", OccurredAt: time.UnixMilli(ms)}); !isULID(id) {
			t.Errorf("at %d ms: %q", ms, id)
		}
	}
}

func TestAnAttemptShowsTheEventIDThatItSent(t *testing.T) {
	ep := &surehook.Endpoint{Profile: "purple-wolf", Envelope: surehook.EnvelopePurpleWolf}
	ev := &surehook.Event{ID: "order-42", Type: "a", OccurredAt: time.Now(), Data: []byte("1")}
	for verbatim, id := range map[bool]string{true: ev.ID, false: derivedULID(ev)} {
		r := describe(ep)
		r.verbatimIDs = verbatim
		r.snapshot = new(Sender).snapshot(r)
		a := &surehook.Attempt{Number: 1}
		a.RequestRecord = r.requestRecord(r.body(&Parcel{event: ev}, a))

		sent := Rebuild(a, ev, expr.Plan{}, nil)
		header := surehook.Header{Name: "X-PurpleWolf-Event-Id", Value: id}
		if !slices.Contains(sent.Headers, header) || !strings.Contains(string(sent.Body), `"event_id":"`+id+`"`) {
			t.Errorf("want %s in %v and %s", id, sent.Headers, sent.Body)
		}
	}
}

func TestTheDerivedULIDNeverChanges(t *testing.T) {
	ev := &surehook.Event{ID: "order-42", Tenant: "acme", OccurredAt: time.UnixMilli(1 << 40)}
	if got, want := derivedULID(ev), "0100000000RJ9VS6XYQ25TEKNT"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
