package agents

import (
	"testing"

	"github.com/surehook/surehook/client"
)

func TestTheSentinelListNamesASubscriptionsTypeAndUser(t *testing.T) {
	for want, subscription := range map[string]*client.MCPSubscription{
		"a, b*":                            nil,
		"MCP order.paid: a, b*":            {Event: "order.paid"},
		"MCP order.paid for user-7: a, b*": {Event: "order.paid", User: "user-7"},
	} {
		s := client.Sentinel{Match: []client.SentinelClause{{Subject: "a"}, {Subject: "b*"}}, Subscription: subscription}
		if got := watchSummary(s); got != want {
			t.Errorf("the summary is %q, want %q", got, want)
		}
	}
}
