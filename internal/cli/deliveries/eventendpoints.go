package deliveries

import (
	"cmp"
	"context"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

const noEndpoints = "no deliveries: there is no endpoint in this event's scope"

// ShowEventEndpoints lists an event's result at each endpoint in its scope, and then why some got nothing.
func ShowEventEndpoints(ctx context.Context, c *kit.CLI, api *client.Client, tenant, id string) error {
	var explained []client.EventEndpoint
	err := kit.List(c, api.EventEndpoints(ctx, tenant, id), kit.Listing[client.EventEndpoint]{None: noEndpoints,
		Head: []string{"ENDPOINT", "STATUS", "ATTEMPTS", "LAST", "NEXT", "REASON", "URL"}, Row: func(e client.EventEndpoint) []kit.Cell {
			if e.Message != nil {
				explained = append(explained, e)
			}
			d := e.Delivery
			if d == nil {
				d = &client.Delivery{}
			}
			return []kit.Cell{kit.Text(e.WebhookID), kit.State(e.Status), kit.Count(d.Attempts), Answer(d.LastHTTPStatus, d.LastError), kit.Stamp(d.NextAttemptAt),
				kit.Optional(cmp.Or(kit.Deref(e.Reason), kit.Deref(d.WaitingReason))), kit.Optional(kit.Printable(e.URL))}
		}})
	if err != nil || len(explained) == 0 {
		return err
	}
	c.Out.Line("")
	for _, e := range explained {
		c.Out.Line("%s: %s", e.WebhookID, kit.Printable(kit.Deref(e.Message)))
	}
	return nil
}

// ShowEventDeliveries lists an event's deliveries, and tells people which endpoints have none.
func ShowEventDeliveries(ctx context.Context, c *kit.CLI, api *client.Client, tenant, id string, limit int) error {
	if err := RefuseSharedID(ctx, api, tenant, id); err != nil {
		return err
	}
	if err := kit.List(c, api.TenantEventDeliveries(ctx, tenant, id), deliveries(limit, "no deliveries for this event")); err != nil || c.JSON {
		return err
	}
	for e, err := range api.EventEndpoints(ctx, tenant, id) {
		if err != nil {
			return err
		}
		switch {
		case e.Delivery == nil:
			c.Say("%s got nothing. %s", e.WebhookID, kit.Printable(kit.Deref(e.Message)))
		case e.Message != nil:
			c.Say("%s: %s", e.WebhookID, kit.Printable(*e.Message))
		}
	}
	return nil
}
