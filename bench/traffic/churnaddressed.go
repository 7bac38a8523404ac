package traffic

import (
	"context"
	"fmt"

	"github.com/surehook/surehook/client"
)

// sendAddressed publishes an event that names only this endpoint, and waits for it there.
func (c *churn) sendAddressed(ctx context.Context, s *subscription) {
	addressed := newStream(load{addressee: s.key})
	e := c.rig.ledger.add(addressed, s.tenant)
	c.request("publish an addressed event", func(api *client.Client) error {
		_, err := api.Publish(ctx, client.Event{Type: eventType, TenantID: s.tenant, WebhookIDs: []string{s.id}, Data: appendData(nil, e)})
		return err
	})
	c.addressed.Add(1)
	addressed.drain(ctx, lossTimeout)
	if addressed.missing() > 0 {
		c.rig.fail(fmt.Errorf("an event that is addressed to %s did not reach it within %v", s.id, lossTimeout))
	}
}

// recordAddressed notes an addressed event's arrival at the subscription with a key.
func (c *churn) recordAddressed(key string, e *event) {
	if key != e.stream.addressee {
		c.rig.fail(fmt.Errorf("an event that is addressed to %s reached %s", e.stream.addressee, key))
		return
	}
	if e.arrive() {
		c.deliveries.Add(1)
	}
}
