package deliveries

import (
	"context"
	"slices"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

const noEndpoints = "no deliveries: there is no endpoint in this event's scope"

// ShowEventEndpoints lists an event's result at each endpoint in its scope, and then why some got nothing.
func ShowEventEndpoints(ctx context.Context, c *kit.CLI, api *client.Client, tenant, id string) error {
	var endpoints []client.EventEndpoint
	err := kit.List(c, api.EventEndpoints(ctx, tenant, id), kit.Listing[client.EventEndpoint]{None: noEndpoints,
		Fit:  kit.Fit{Omit: []string{"URL", "ATTEMPTS"}, Shorten: []string{"URL"}},
		Head: []string{"ENDPOINT", "STATUS", "ATTEMPTS", "LAST", "NEXT", "REASON", "URL"}, Row: func(e client.EventEndpoint) []kit.Cell {
			endpoints = append(endpoints, e)
			return eventEndpointRow(e)
		}})
	if err != nil || c.JSON {
		return err
	}
	if slices.ContainsFunc(endpoints, func(e client.EventEndpoint) bool { return e.Message != nil }) {
		c.Out.Line("")
	}
	for _, e := range endpoints {
		if e.Message != nil {
			c.Out.Line("%s: %s", e.WebhookID, kit.Printable(*e.Message))
		}
	}
	explainScope(ctx, c, api, tenant, id, endpoints)
	return nil
}

func eventEndpointRow(e client.EventEndpoint) []kit.Cell {
	var d client.Delivery
	if e.Delivery != nil {
		d = *e.Delivery
	}
	reason := waitingReason(d)
	if e.Reason != nil {
		reason = kit.Optional(*e.Reason)
	}
	return []kit.Cell{kit.Text(e.WebhookID), deliveryStatus(e.Status, d), kit.Count(d.Attempts), Answer(d.LastHTTPStatus, d.LastError), kit.Stamp(d.NextAttemptAt),
		reason, kit.Optional(kit.Printable(e.URL))}
}

// ShowEventDeliveries lists an event's deliveries, and tells people which endpoints have none.
func ShowEventDeliveries(ctx context.Context, c *kit.CLI, api *client.Client, tenant, id string, limit int) error {
	if err := RefuseSharedID(ctx, api, tenant, id); err != nil {
		return err
	}
	if err := kit.List(c, api.TenantEventDeliveries(ctx, tenant, id), deliveries(limit, "EVENT", "no deliveries for this event")); err != nil || c.JSON {
		return err
	}
	var endpoints []client.EventEndpoint
	for e, err := range api.EventEndpoints(ctx, tenant, id) {
		if err != nil {
			return err
		}
		endpoints = append(endpoints, e)
	}
	explainScope(ctx, c, api, tenant, id, endpoints)
	sayReasons(c, endpoints)
	return nil
}
