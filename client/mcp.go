package client

import (
	"context"
	"encoding/json"
	"net/http"
)

// MCPCall is a JSON-RPC request of MCP Events, which is an experimental protocol.
type MCPCall struct {
	Method  string          `json:"method"` // events/list, events/subscribe or events/unsubscribe
	Params  json.RawMessage `json:"params,omitempty"`
	Dialect string          `json:"dialect,omitempty"` // of a client that names none: sep-3415 (default) or sketch
}

// ForwardedMCPCall is a call that your own MCP server has authenticated. A nil list does not
// limit the user, and an empty one is refused.
type ForwardedMCPCall struct {
	MCPCall
	TenantID   string   `json:"tenant_id"`
	User       string   `json:"user"`
	Types      []string `json:"types,omitzero"`
	Subjects   []string `json:"subjects,omitzero"`
	Identities []string `json:"identities,omitzero"`

	// RestrictedTypes names the types with a required permission or a feature flag that the user may get.
	RestrictedTypes []string `json:"restricted_types,omitempty"`
}

// MCPResponse has either the result or the error to return to the MCP client.
type MCPResponse struct {
	Result json.RawMessage `json:"result,omitempty"`
	Error  *MCPError       `json:"error,omitempty"`
}

// MCPError is the error of a JSON-RPC response.
type MCPError struct {
	Code    int             `json:"code"`
	Message string          `json:"message"`
	Data    json.RawMessage `json:"data,omitempty"`
}

// MCPSubscription describes the subscription that a sentinel serves.
type MCPSubscription struct {
	ID         string   `json:"id"` // as the MCP client knows it
	Event      string   `json:"event"`
	User       string   `json:"user,omitempty"` // of a forwarded call
	Identities []string `json:"identities,omitempty"`
	Dialect    string   `json:"dialect"`
}

// CallMCP makes a call with the client's API key as the subscriber.
func (c *Client) CallMCP(ctx context.Context, call MCPCall) (MCPResponse, error) {
	return send[MCPResponse](ctx, c, http.MethodPost, "/v1/mcp/call", call)
}

// ForwardMCP makes a call for a tenant's user, with only that tenant's rights.
func (c *Client) ForwardMCP(ctx context.Context, call ForwardedMCPCall) (MCPResponse, error) {
	return send[MCPResponse](ctx, c, http.MethodPost, "/v1/mcp/forward", call)
}

// EndMCPSubscriptions ends all subscriptions of a tenant's user, and returns their number.
func (c *Client) EndMCPSubscriptions(ctx context.Context, tenant, user string) (int, error) {
	got, err := send[struct {
		Ended int `json:"ended"`
	}](ctx, c, http.MethodPost, "/v1/mcp/end", map[string]string{"tenant_id": tenant, "user": user})
	return got.Ended, err
}
