package deliveries

import (
	"context"
	"slices"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/shell"
)

// mostReasons is the number of endpoints that ExplainNoDelivery quotes.
const mostReasons = 5

// ExplainNoDelivery says on standard error why an event that was just published got no delivery.
// It cannot fail: if the key may not read the reasons, it gives general advice.
func ExplainNoDelivery(ctx context.Context, c *kit.CLI, api *client.Client, tenant, id string) {
	var endpoints []client.EventEndpoint
	for e, err := range api.EventEndpoints(ctx, tenant, id) {
		if err != nil {
			c.Say("No endpoint receives this event. Check --tenant and --type; a key with the read permission gets the reason from: %s", endpointsCommand(tenant, id))
			return
		}
		if len(endpoints) == mostReasons {
			sayReasons(c, endpoints)
			c.Say("For the other endpoints, run: %s", endpointsCommand(tenant, id))
			return
		}
		endpoints = append(endpoints, e)
	}
	explainScope(ctx, c, api, tenant, id, endpoints)
	sayReasons(c, endpoints)
}

func endpointsCommand(tenant, id string) string {
	command := "surehook events get " + shell.Arg(id) + " --endpoints"
	if tenant != "" {
		command += " --tenant " + shell.Arg(tenant)
	}
	return command
}

// sayReasons prints the server's explanation for each endpoint that has one.
func sayReasons(c *kit.CLI, endpoints []client.EventEndpoint) {
	for _, e := range endpoints {
		switch {
		case e.Delivery == nil:
			c.Say("%s got nothing. %s", e.WebhookID, kit.Deref(e.Message))
		case e.Message != nil:
			c.Say("%s: %s", e.WebhookID, *e.Message)
		}
	}
}

// explainScope covers the causes that no endpoint's reason shows: an event without a delivery
// has no tenant, or its tenant has no endpoints. endpoints are all those in the event's scope.
func explainScope(ctx context.Context, c *kit.CLI, api *client.Client, tenant, id string, endpoints []client.EventEndpoint) {
	if slices.ContainsFunc(endpoints, func(e client.EventEndpoint) bool { return e.Delivery != nil || e.TenantID != nil }) {
		return
	}
	if tenant == "" { // the event may have the tenant of the key that published it
		ev, err := api.Event(ctx, id)
		if err != nil {
			return
		}
		tenant = ev.TenantID
	}
	if tenant == "" {
		c.Say("No tenant was given, so only platform endpoints can receive this event. To reach a customer's endpoints, publish with --tenant.")
		return
	}
	c.Say("Tenant %s has no endpoints. Check its ID, or create one with: surehook endpoints create URL --tenant %s", tenant, shell.Arg(tenant))
}
