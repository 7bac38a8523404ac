package engine_test

import (
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// startValidating returns an engine on which the data of order.paid must be an object.
func startValidating(t *testing.T, dsn string) *uidOutbox {
	t.Helper()
	u := startUIDOutbox(t, dsn)
	parts := engineparts.Of(u.Engine)
	paid := &surehook.EventType{Name: "order.paid", Schema: []byte(`{"type":"object"}`), Validate: true}
	u.check(parts.Store.WriteEventTypes(t.Context(), []storage.EventTypeWrite{{Type: paid}}))
	parts.EventTypes.Invalidate()
	return u
}

func TestTheEngineRefusesDataThatTheSchemaRejects(t *testing.T) {
	u := startValidating(t, "")
	valid := orderEvent(u.app, "valid")
	valid.Data = []byte(`{}`)
	receipts, err := u.Enqueue(t.Context(), orderEvent(u.app, "invalid"), valid)
	u.check(err)
	u.check(receipts[1].Err)
	if invalidPath(receipts[0].Err) != "data" {
		t.Errorf("got %v, want a refusal of data", receipts[0].Err)
	}
	if _, err := u.Store().Event(t.Context(), nil, "invalid"); surehook.CodeOf(err) != surehook.NotFound {
		t.Errorf("reading the refused event: got %v, want not found", err)
	}
}

func TestInvalidDataThatCannotBeRefusedFailsAndCanBeReplayed(t *testing.T) {
	for name, add := range map[string]func(*uidOutbox, ...surehook.Event){
		"enqueued": (*uidOutbox).commit,
		"observed": func(u *uidOutbox, events ...surehook.Event) {
			_, err := u.EnqueueObserved(u.t.Context(), events...)
			u.check(err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				u := startValidating(t, dsn)
				valid := orderEvent(u.app, "valid")
				valid.Data = []byte(`{}`)
				add(u, orderEvent(u.app, "invalid"), valid, orderEvent(u.app, "invalid"))
				u.drain()
				if id := u.receiver.Wait(t, 1)[0].Get("Webhook-Id"); id != "valid" {
					t.Fatalf("the receiver got %s, want only the valid event", id)
				}

				failed, err := u.Store().ListDeadLetters(t.Context(), surehook.DeadLetterFilter{}, surehook.Page{})
				u.check(err)
				if len(failed) != 1 || failed[0].EventID != "invalid" || failed[0].Code != surehook.EventInvalid {
					t.Fatalf("the failed deliveries are %+v, want one of the invalid event", failed)
				}
				_, err = u.Replay(t.Context(), failed[0].EndpointID, engine.ReplayRequest{IDs: []string{"invalid"}}, engine.Actor{})
				u.check(err)
				if id := u.receiver.Wait(t, 2)[1].Get("Webhook-Id"); id != "invalid" {
					t.Errorf("the replay sent %s, want the invalid event", id)
				}
			})
		})
	}
}
