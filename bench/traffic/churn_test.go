package traffic

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

func TestChurnReportsAnEventThatOneEndpointMissed(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		ctx, fail := context.WithCancelCause(t.Context())
		defer fail(nil)
		c := &churn{rig: &rig{fail: fail}}
		complete := &subscription{id: "complete", tenant: singleTenant, received: map[int]bool{}}
		gap := &subscription{id: "gap", tenant: singleTenant, received: map[int]bool{}}
		c.subscriptions.Store(complete.id, complete)
		c.subscriptions.Store(gap.id, gap)
		s := &stream{start: time.Now()}
		for serial := range 5 {
			e := c.rig.ledger.find(c.rig.ledger.add(s, singleTenant).id)
			c.rig.ledger.keepLatest(2)
			c.record(complete.id, e)
			if serial != 3 {
				c.record(gap.id, e)
			}
		}
		c.check(ctx, complete)
		if err := context.Cause(ctx); err != nil {
			t.Fatal(err)
		}
		if kept := len(complete.received) + len(c.rig.ledger.events); kept != 2 {
			t.Errorf("%d entries are kept, want the latest 2 events", kept)
		}
		c.check(ctx, gap)
		if err := context.Cause(ctx); err == nil || !strings.HasPrefix(err.Error(), "event 3 ") {
			t.Errorf("got %v, want the loss of event 3", err)
		}
	})
}

func TestChurnReportsAnAddressedEventAtAnotherEndpoint(t *testing.T) {
	ctx, fail := context.WithCancelCause(t.Context())
	defer fail(nil)
	c := &churn{rig: &rig{fail: fail}}
	s := newStream(load{addressee: "named"})
	e := c.rig.ledger.add(s, singleTenant)
	if n := c.rig.ledger.count(singleTenant); n != 0 {
		t.Errorf("the tenant's other endpoints expect %d events, want none", n)
	}
	c.record("named", e)
	if err := context.Cause(ctx); err != nil || s.missing() != 0 {
		t.Fatalf("got %v with %d events missing, want the event to have arrived", err, s.missing())
	}
	c.record("other", e)
	if err := context.Cause(ctx); err == nil || !strings.Contains(err.Error(), "other") {
		t.Errorf("got %v, want an error that names the other endpoint", err)
	}
}
