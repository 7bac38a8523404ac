package deliveries

import (
	"context"
	"slices"
	"strings"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

const noEndpoints = "no deliveries: there is no endpoint in this event's scope"

// ShowEventEndpoints shows an event's outcome, and then its result at each endpoint in its scope.
func ShowEventEndpoints(ctx context.Context, c *kit.CLI, api *client.Client, tenant, id string) error {
	if c.JSON {
		return kit.List(c, api.EventEndpoints(ctx, tenant, id), eventEndpointListing())
	}
	endpoints, err := ReadEventEndpoints(ctx, api, tenant, id)
	if err != nil {
		return err
	}
	ShowOutcome(c, endpoints)
	return ListEventEndpoints(ctx, c, api, tenant, id, endpoints)
}

// ReadEventEndpoints returns an event's result at each endpoint in its scope.
func ReadEventEndpoints(ctx context.Context, api *client.Client, tenant, id string) ([]client.EventEndpoint, error) {
	var endpoints []client.EventEndpoint
	for e, err := range api.EventEndpoints(ctx, tenant, id) {
		if err != nil {
			return nil, err
		}
		endpoints = append(endpoints, e)
	}
	return endpoints, nil
}

// ListEventEndpoints prints a table of an event's results, and then why some endpoints got nothing.
func ListEventEndpoints(ctx context.Context, c *kit.CLI, api *client.Client, tenant, id string, endpoints []client.EventEndpoint) error {
	if err := kit.List(c, kit.Each(endpoints), eventEndpointListing()); err != nil {
		return err
	}
	if slices.ContainsFunc(endpoints, func(e client.EventEndpoint) bool { return e.Message != nil }) {
		c.Out.Line("")
	}
	for _, e := range endpoints {
		if e.Message == nil {
			continue
		}
		separator := ":"
		if e.Delivery == nil {
			separator = c.Out.Wording(separator, " got nothing.")
		}
		c.Out.Line("%s%s %s", e.WebhookID, separator, kit.Printable(*e.Message))
	}
	explainScope(ctx, c, api, tenant, id, endpoints)
	return nil
}

func eventEndpointListing() kit.Listing[client.EventEndpoint] {
	return kit.Listing[client.EventEndpoint]{None: noEndpoints, Row: eventEndpointRow,
		Fit:  kit.Fit{Omit: []string{"URL", "ATTEMPTS"}, Shorten: []string{"URL"}},
		Head: []string{"ENDPOINT", "STATUS", "ATTEMPTS", "LAST", "NEXT", "REASON", "URL"}}
}

func eventEndpointRow(e client.EventEndpoint) []kit.Cell {
	var d client.Delivery
	if e.Delivery != nil {
		d = *e.Delivery
	}
	reason := waitingReason(d)
	if e.Reason != nil {
		reason = kit.Optional(*e.Reason)
		reason.Label = strings.ReplaceAll(*e.Reason, "_", " ")
	}
	return []kit.Cell{kit.Text(e.WebhookID), deliveryStatus(e.Status, d), kit.Count(d.Attempts), Answer(d.LastHTTPStatus, d.LastError), nextAttempt(d),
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
	endpoints, err := ReadEventEndpoints(ctx, api, tenant, id)
	if err != nil {
		return err
	}
	explainScope(ctx, c, api, tenant, id, endpoints)
	sayReasons(c, endpoints)
	return nil
}
