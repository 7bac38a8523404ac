// Package agents serves programs that wait for particular events: sentinels, and subscriptions
// through MCP Events.
package agents
