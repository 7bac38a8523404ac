package traffic

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"github.com/surehook/surehook/client"
)

const (
	tenantsPerAgent = 5
	agentRenewals   = 2
	agentLifetime   = 2 * (changeGap + lossTimeout) // outlasts the wait and the check before a renewal
)

// addEventType adds the published type to the catalog, because agents can subscribe only to its types.
func (c *churn) addEventType(ctx context.Context) {
	c.request("describe the event type", func(api *client.Client) error {
		_, err := api.PutEventType(ctx, client.EventType{Name: eventType})
		return err
	})
}

// runAgent creates, renews, checks and ends one MCP subscription after another. Half of them
// end with events/unsubscribe, and the others expire.
func (c *churn) runAgent(ctx, publishing context.Context, tenant string) {
	for publishing.Err() == nil {
		var callback string
		s := c.track(tenant, func(s *subscription) {
			callback = c.randomURL(s)
			s.id = "the MCP subscription at " + callback
			c.callAsAgent(ctx, "events/subscribe", tenant, callback, agentLifetime)
		})
		c.agents.Add(1)
		for range agentRenewals {
			sleep(publishing, rand.N(changeGap))
			c.check(ctx, s)
			c.callAsAgent(ctx, "events/subscribe", tenant, callback, agentLifetime)
		}
		if rand.IntN(2) == 0 {
			c.callAsAgent(ctx, "events/unsubscribe", tenant, callback, agentLifetime)
		} else {
			c.callAsAgent(ctx, "events/subscribe", tenant, callback, time.Second)
		}
		c.subscriptions.Delete(s.key)
	}
}

func (c *churn) callAsAgent(ctx context.Context, method, tenant, callback string, lifetime time.Duration) {
	params := fmt.Appendf(nil, `{"name":%q,"ttlMs":%d,"delivery":{"mode":"webhook","url":%q,"secret":%q}}`,
		eventType, lifetime.Milliseconds(), callback, agentSecret)
	c.request("call "+method, func(api *client.Client) error {
		return forwardMCP(ctx, api, client.ForwardedMCPCall{TenantID: tenant, User: "agent", MCPCall: client.MCPCall{Method: method, Params: params}})
	})
}

func isChallenge(req *http.Request) bool {
	return strings.HasPrefix(req.Header.Get("Webhook-Id"), "msg_verification")
}
