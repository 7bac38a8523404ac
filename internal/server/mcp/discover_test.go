package mcp

import "testing"

func TestClientCanInitializeAfterDiscovery(t *testing.T) {
	s := newEventSite(t)
	c := &rawClient{t: t, transport: "stdio", revision: discoverRevision, capabilities: members{}}
	c.open(s.options(), s.key)

	c.revision = initializeRevision
	expectMember(t, c.handshake(), "result.protocolVersion", initializeRevision)
	expectMember(t, c.call("events/list", nil), "result.events.#.name", `["order.paid"]`)
}
