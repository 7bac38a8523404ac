package cli

import (
	"cmp"
	"context"

	"github.com/surehook/surehook/client"
)

const noEndpoints = "no deliveries: there is no endpoint in this event's scope"

// showEventEndpoints lists an event's result at each endpoint in its scope, and then why some got nothing.
func (c *cmd) showEventEndpoints(ctx context.Context, api *client.Client, tenant, id string) error {
	var explained []client.EventEndpoint
	err := list(c, api.EventEndpoints(ctx, tenant, id), listing[client.EventEndpoint]{none: noEndpoints,
		head: []string{"ENDPOINT", "STATUS", "ATTEMPTS", "LAST", "NEXT", "REASON", "URL"}, row: func(e client.EventEndpoint) []cell {
			if e.Message != nil {
				explained = append(explained, e)
			}
			d := e.Delivery
			if d == nil {
				d = &client.Delivery{}
			}
			return []cell{text(e.WebhookID), state(e.Status), count(d.Attempts), answer(d.LastHTTPStatus, d.LastError), stamp(d.NextAttemptAt),
				optional(cmp.Or(deref(e.Reason), deref(d.WaitingReason))), optional(printable(e.URL))}
		}})
	if err != nil || len(explained) == 0 {
		return err
	}
	c.out.line("")
	for _, e := range explained {
		c.out.line("%s: %s", e.WebhookID, printable(deref(e.Message)))
	}
	return nil
}

// showEventDeliveries lists an event's deliveries, and tells people which endpoints have none.
func (c *cmd) showEventDeliveries(ctx context.Context, api *client.Client, tenant, id string, limit int) error {
	if err := refuseSharedID(ctx, api, tenant, id); err != nil {
		return err
	}
	if err := list(c, api.TenantEventDeliveries(ctx, tenant, id), deliveries(limit, "no deliveries for this event")); err != nil || c.json {
		return err
	}
	for e, err := range api.EventEndpoints(ctx, tenant, id) {
		if err != nil {
			return err
		}
		switch {
		case e.Delivery == nil:
			c.say("%s got nothing. %s", e.WebhookID, printable(deref(e.Message)))
		case e.Message != nil:
			c.say("%s: %s", e.WebhookID, printable(*e.Message))
		}
	}
	return nil
}
