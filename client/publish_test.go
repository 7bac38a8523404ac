package client_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
)

// e2e/integrate has the failures that Go's client handles like the other packages.

var paid = client.Event{Type: "order.paid", TenantID: "acme", Data: []byte(`{}`)}

// dropping returns a client whose server calls seen, and then closes the connection.
func dropping(t *testing.T, seen func()) *client.Client {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		seen()
		panic(http.ErrAbortHandler)
	}))
	t.Cleanup(s.Close)
	return must[*client.Client](t)(client.New(s.URL, key))
}

func TestPublishingWithoutRetriesReturnsTheID(t *testing.T) {
	var requests atomic.Int32
	receipt, err := dropping(t, func() { requests.Add(1) }).WithPublishRetries(0).Publish(t.Context(), paid)
	unreachable, ok := err.(*client.ReachError) //nolint:errorlint // released programs may assert the type
	if !ok || requests.Load() != 1 {
		t.Fatalf("got %#v after %d requests, want a ReachError after one", err, requests.Load())
	}
	if receipt.ID == "" || receipt.ID != unreachable.EventID {
		t.Errorf("the receipt has the ID %q and the error %q, want the generated one", receipt.ID, unreachable.EventID)
	}
}

func TestRetriesEndWithTheContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if receipt, err := dropping(t, cancel).PublishTerminal(ctx, paid); !errors.Is(err, context.Canceled) || receipt.ID == "" {
		t.Errorf("got %+v and %v, want the event's ID and context.Canceled", receipt, err)
	}
}

func TestOnlyPublishAllFailsForARefusedEvent(t *testing.T) {
	_, c := start(t)
	events := []client.Event{paid, {ID: "bad", Type: "no spaces", Data: []byte(`1`)}}
	if results, err := c.PublishBatch(t.Context(), events); err != nil || results[1].Error == nil {
		t.Errorf("PublishBatch returned %+v and %v, want the refusal only in its result", results, err)
	}
	_, err := c.PublishAll(t.Context(), events)
	if p, ok := errors.AsType[*client.Problem](err); !ok || p.EventID != "bad" || p.Errors[0].Path != "events[1].type" {
		t.Errorf("PublishAll returned %v, want a Problem with the event and its field", err)
	}
}

func TestOutboxNamesAnInvalidField(t *testing.T) {
	for field, c := range map[string]struct {
		outbox client.Outbox
		event  client.Event
	}{
		"Database":   {client.Outbox{Database: "oracle"}, paid},
		"data":       {client.Outbox{Database: "mysql", MaxEventBytes: 1}, paid},
		"deliver_at": {client.Outbox{Database: "mysql"}, client.Event{Type: "a", Data: paid.Data, DeliverAt: "soon"}},
	} {
		_, err := c.outbox.Enqueue(t.Context(), nil, c.event)
		if invalid, ok := errors.AsType[*surehook.Error](err); !ok || invalid.Fields[0].Path != field {
			t.Errorf("got %v, want an error for %s", err, field)
		}
	}
}
