package api_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/server/api"
)

// interruptedAck is a store that stops the server during the next acknowledgment, and fails that call.
type interruptedAck struct {
	storage.Store
	stop atomic.Pointer[func()]
}

func (s *interruptedAck) NumberedDeliveries(ctx context.Context, inbox, upTo int64, limit int) ([]storage.Delivery, error) {
	if stop := s.stop.Swap(nil); stop != nil {
		(*stop)()
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return s.Store.NumberedDeliveries(ctx, inbox, upTo, limit)
}

func TestAPullThatMeetsAShutdownAcknowledgesAndReturnsItsCursor(t *testing.T) {
	t.Parallel()
	store := &interruptedAck{}
	s := open(t, func(o *engine.Options) {
		store.Store = o.Store.(storage.Store)
		o.Store = store
	})
	path := "/v1/webhooks/" + s.hook(`{"target":"pull"}`) + "/events"
	s.publish(`{"type":"a","data":1}`)
	first := s.pull(adminKey, path)

	stop := s.h.(*api.Handler).EndWaits
	store.stop.Store(&stop)
	page := s.pull(adminKey, path+"?wait=60&cursor="+first.Next)
	if page.Next != first.Next {
		t.Errorf("next_cursor is %q, want the request's cursor %q", page.Next, first.Next)
	}
	if acked := s.e.PullStats().Acked; acked != 1 {
		t.Errorf("%d events were acknowledged, want 1", acked)
	}
}
