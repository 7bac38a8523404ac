package client

import (
	"context"
	"iter"
)

// EventEndpoint is what became of an event at one endpoint.
type EventEndpoint struct {
	WebhookID   string    `json:"webhook_id"`
	TenantID    *string   `json:"tenant_id"` // nil for a partner's or the platform's endpoint
	URL         string    `json:"url"`
	Description string    `json:"description"`
	Status      string    `json:"status"`             // pending, succeeded, dead or not_sent
	Reason      *string   `json:"reason"`             // for not_sent, such as not_subscribed, filtered or disabled
	Message     *string   `json:"message"`            // the reason as a sentence
	Delivery    *Delivery `json:"delivery,omitempty"` // nil for not_sent
}

// EventEndpoints lists every endpoint in an event's scope, with its delivery or the reason
// why it has none. tenant may be empty unless several tenants use the ID.
func (c *Client) EventEndpoints(ctx context.Context, tenant, id string) iter.Seq2[EventEndpoint, error] {
	return pages[EventEndpoint](ctx, c, "/v1/events/"+seg(id)+"/endpoints", values("tenant_id", tenant), Page{})
}
