package client

import (
	"context"
	"net/http"
)

// WebhookCheck says whether the server can connect to an endpoint.
type WebhookCheck struct {
	WebhookID string         `json:"webhook_id"`
	Status    string         `json:"status"` // passed, partial or failed
	Addresses []AddressCheck `json:"addresses"`
	Unchecked int            `json:"unchecked,omitempty"` // addresses beyond the server's limit
}

// AddressCheck is the result for one of an endpoint's addresses.
type AddressCheck struct {
	Address    string `json:"address,omitempty"` // empty if the check failed before connecting, or a proxy chose it
	TLSVersion string `json:"tls_version,omitempty"`
	Error      string `json:"error,omitempty"` // the code that an attempt would have
	Message    string `json:"message,omitempty"`
}

// CheckWebhook has the server resolve an endpoint's host, and connect and shake hands with each
// address. It sends no request, and shares the rate limit of tests.
func (c *Client) CheckWebhook(ctx context.Context, id string) (WebhookCheck, error) {
	var check WebhookCheck
	err := c.do(ctx, request{method: http.MethodPost, path: "/v1/webhooks/" + seg(id) + "/check", repeat: true}, &check)
	return check, err
}
