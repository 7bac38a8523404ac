package endpoints

import (
	"context"
	"fmt"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/operation"
)

// Limits on the check of an ordered endpoint's events.
const (
	orderingSample = 20  // of the endpoint's latest events
	orderingScan   = 200 // of its attempts, of its pending deliveries and of its dead letters
)

// orderingWarnings reports that recent events of an ordered endpoint have no owner, and so
// have no order. A read that fails gives no warning.
func (s *Service) orderingWarnings(ctx context.Context, c *access.Principal, ep *surehook.Endpoint) []string {
	if !ep.Ordered || ep.Pulled() || !c.Allowed(operation.ListEvents) {
		return nil
	}
	f := surehook.EventFilter{Tenant: ep.Tenant, Partner: c.Partner(), Endpoint: ep.Key, For: c.Viewer()}
	var err error
	if f.Above, err = s.store.EventBelow(ctx, f, 0, orderingScan); err != nil {
		return nil
	}
	events, err := s.store.ListEvents(ctx, f, surehook.Page{Limit: orderingSample})
	if err != nil {
		return nil
	}
	var published, ownerless int
	for _, e := range events {
		// Tests and operational events are about an endpoint, and an erasure may remove the owner.
		if e.About != "" || e.Erased || !c.SeesEvent(e, s.policy.StoreNow()) {
			continue
		}
		published++
		if e.Owner == "" {
			ownerless++
		}
	}
	if ownerless == 0 {
		return nil
	}
	return []string{fmt.Sprintf("Recent events have no owner (%d of the latest %d), so they can arrive in any order. "+
		"Ordering applies only to events that are published with the same owner.", ownerless, published)}
}
