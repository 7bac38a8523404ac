package api

import (
	"context"
	"net/http"

	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/signin"
)

func (s *server) events() {
	raw(s, op{method: "POST", path: "/v1/events", spec: operation.PublishEvent, tag: "Events", status: http.StatusAccepted,
		summary: "Publish an event", about: "Stores the event durably, then delivers it to every matching endpoint. Also accepts a CloudEvent 1.0 in structured or binary mode.",
		also:            map[string]any{mediaCloudEvent: CloudEventInput{}},
		example:         `{"type":"order.paid","tenant_id":"acme","data":{"order_id":"1042","total":4999}}`,
		exampleResponse: `{"id":"evt_01KG9YQ5G03AFF9CJ9CVQFSE2Q","duplicate":false,"deliveries":1}`}, EventInput{}, Receipt{}, s.publishOne)
	raw(s, op{method: "POST", path: "/v1/events/batch", spec: operation.PublishEvents, tag: "Events", status: http.StatusAccepted,
		summary: "Publish a batch of events", about: "Accepts up to 1,000 events. Each is accepted or rejected separately, so check every result. Also accepts a CloudEvents 1.0 batch.",
		also:            map[string]any{mediaBatch: CloudEventBatch{}},
		example:         `{"events":[{"id":"order-1042-paid","type":"order.paid","tenant_id":"acme","data":{"order_id":"1042"}}]}`,
		exampleResponse: `{"results":[{"id":"order-1042-paid","deliveries":1}]}`}, BatchInput{}, BatchOutput{}, s.publishMany)
	route(s, op{method: "GET", path: "/v1/events", spec: operation.ListEvents, tag: "Events", summary: "List events",
		about: "Returns events without their data, newest first. Unless `status` is pending or dead, one page searches at most 50,000 events for `type` or `subject`, or 15,000 deliveries for `webhook_id`. With `search`, those limits apply to every status, and a page reads at most 64 MiB of data. Any filtered search also stops after about 5 seconds. A page can therefore be short or empty and still have `next`."}, s.svc.History.ListEvents)
	register(s, op{method: "GET", path: "/v1/events/{id}", spec: operation.GetEvent, tag: "Events", summary: "Get an event",
		about: "Returns the event with its data exactly as published.", out: history.EventView{},
		exampleResponse: `{"id":"order-1042-paid","type":"order.paid","tenant_id":"acme","identity_id":null,"owner":null,"sequence":null,
		"occurred_at":"2026-01-31T12:00:00.000Z","created_at":"2026-01-31T12:00:00.000Z","data":{"order_id":"1042"}}`}, s.getEvent)
	route(s, op{method: "POST", path: "/v1/events/{id}/cancel", spec: operation.CancelEvent, tag: "Events", summary: "Cancel a scheduled event",
		about: "The event is never delivered afterwards. Returns 409 if it was not scheduled or its `deliver_at` has come. Canceling it again changes nothing. For any other event, use `POST /v1/deliveries/cancel`."}, s.svc.History.CancelEvent)
	route(s, op{method: "GET", path: "/v1/events/{id}/deliveries", spec: operation.ListEventDeliveries, tag: "Events",
		summary:         "List an event's deliveries",
		exampleResponse: `{"items":[` + exampleDelivery + `]}`}, s.svc.History.ListEventDeliveries)
	route(s, op{method: "GET", path: "/v1/events/{id}/endpoints", spec: operation.ListEventEndpoints, tag: "Events",
		summary: "List an event's result at each endpoint",
		about: "Lists every endpoint in the event's scope that the API key may see, with its delivery or the reason why it has none. " +
			"If several tenants use the event's ID, `tenant_id` is required, and the error lists them."}, s.svc.History.ListEventEndpoints)
	route(s, op{method: "GET", path: "/v1/events/{id}/attempts", spec: operation.ListEventAttempts, tag: "Events",
		summary:         "List an event's attempts",
		exampleResponse: `{"items":[` + exampleAttempt + `]}`}, s.svc.History.ListEventAttempts)
	route(s, op{method: "GET", path: "/v1/events/{id}/attempts/{attempt_id}", spec: operation.GetAttempt, tag: "Events",
		summary: "Get an attempt", about: "Returns the attempt with its request and response. Credentials and the signature are masked."}, s.svc.History.GetAttempt)
}

func (s *server) webhooks() {
	const tag = "Webhooks"
	route(s, op{method: "POST", path: "/v1/webhooks", spec: operation.CreateWebhook, tag: tag, status: http.StatusCreated, summary: "Create an endpoint",
		about:   "Save the returned signing secret. It will not be shown again.",
		example: `{"url":"https://hooks.example.com/orders","tenant_id":"acme","event_types":["order.*"]}`}, s.svc.Endpoints.CreateWebhook)
	route(s, op{method: "GET", path: "/v1/webhooks", spec: operation.ListWebhooks, tag: tag, summary: "List endpoints"}, s.svc.Endpoints.ListWebhooks)
	route(s, op{method: "GET", path: "/v1/webhooks/{id}", spec: operation.GetWebhook, tag: tag, summary: "Get an endpoint"}, s.svc.Endpoints.GetWebhook)
	route(s, op{method: "PATCH", path: "/v1/webhooks/{id}", spec: operation.UpdateWebhook, tag: tag, summary: "Update an endpoint",
		about:   "Omitted fields keep their values, also inside objects such as `limits`. A list, `headers` and `metadata` are replaced as a whole. To remove a setting, name it in `clear`.",
		example: `{"event_types":["order.*","invoice.paid"]}`}, s.svc.Endpoints.UpdateWebhook)
	routeNoContent(s, op{method: "DELETE", path: "/v1/webhooks/{id}", spec: operation.DeleteWebhook, tag: tag,
		summary: "Delete an endpoint", about: "Deletes the endpoint, and cancels its pending deliveries."}, s.svc.Endpoints.DeleteWebhook)
	route(s, op{method: "POST", path: "/v1/webhooks/{id}/rotate-secret", spec: operation.RotateSecret, tag: tag, summary: "Rotate the signing secret",
		about:   "Requests are signed with both secrets for `overlap_hours`, which gives the receiver time to switch.",
		example: `{"overlap_hours":24}`}, s.svc.Endpoints.RotateSecret)
	routeNoContent(s, op{method: "DELETE", path: "/v1/webhooks/{id}/previous-secret", spec: operation.RevokePreviousSecret, tag: tag,
		summary: "Revoke the previous signing secret"}, s.svc.Endpoints.RevokePreviousSecret)
	route(s, op{method: "POST", path: "/v1/webhooks/{id}/test", spec: operation.TestWebhook, tag: tag, summary: "Send a test event",
		about:   "Sends webhook.test, or the given type and data, with the header webhook-test: true, and returns the attempt. Works on a disabled endpoint.",
		example: `{"type":"order.paid","data":{"order_id":"1042"}}`}, s.svc.Endpoints.TestWebhook)
	route(s, op{method: "POST", path: "/v1/webhooks/{id}/check", spec: operation.CheckWebhook, tag: tag, summary: "Check an endpoint's connections",
		about: "Resolves the host, and connects and shakes hands with each address, as a delivery would. It sends no request and changes nothing."}, s.svc.Endpoints.CheckWebhook)
	route(s, op{method: "GET", path: "/v1/webhooks/{id}/skipped", spec: operation.WebhookSkipped, tag: tag, summary: "Count events skipped while disabled",
		about: "Reports on the latest outage, which lasts from the last successful delivery before the endpoint was disabled until it was enabled again."}, s.svc.Endpoints.CountSkipped)
	routeBody(s, op{method: "POST", path: "/v1/check-url", spec: operation.CheckURL, tag: tag, summary: "Check an endpoint URL",
		about:   "Validates the URL and resolves its host name, as when creating an endpoint. Nothing is sent or stored.",
		example: `{"url":"https://hooks.example.com/orders"}`}, s.svc.Endpoints.CheckURL)
	route(s, op{method: "GET", path: "/v1/destination-setup", spec: operation.DestinationSetup, tag: tag, summary: "Get the setup of AWS destinations",
		about: "Returns the types of destinations that a tenant or partner may use, its external ID, and the IAM policies to create in its AWS account."}, s.svc.Endpoints.DestinationSetup)
	routeBody(s, op{method: "POST", path: "/v1/preview", spec: operation.Preview, tag: tag, summary: "Preview a filter and a transform",
		about:   "Returns the filter's verdict and the request body for a stored or example event. Nothing is sent or stored.",
		example: `{"filter":"event.data.total > 100","transform":"slack(event)","event":{"type":"order.paid","data":{"total":4999}}}`}, s.svc.Endpoints.Preview)
	route(s, op{method: "GET", path: "/v1/webhooks/{id}/attempts", spec: operation.ListAttempts, tag: tag, summary: "List an endpoint's attempts",
		about:           "Returns the newest attempts first, without those of deleted events. With or without filters, one page searches at most 50,000 attempts, so a page can be short or empty and still have `next`.",
		exampleResponse: `{"items":[` + exampleAttempt + `]}`}, s.svc.History.ListWebhookAttempts)
	route(s, op{method: "GET", path: "/v1/webhooks/{id}/history", spec: operation.WebhookHistory, tag: tag, summary: "List an endpoint's changes",
		about: "Returns the endpoint's audit log entries, newest first, including automatic changes."}, s.svc.Endpoints.ListWebhookHistory)
	route(s, op{method: "GET", path: "/v1/webhooks/{id}/stats", spec: operation.WebhookStats, tag: tag, summary: "Get an endpoint's statistics"}, s.svc.Status.GetWebhookStats)
}

func (s *server) replays() {
	const tag = "Replays"
	route(s, op{method: "POST", path: "/v1/webhooks/{id}/replay", spec: operation.Replay, tag: tag, status: http.StatusAccepted, summary: "Replay events",
		about:           "Sends past events to the endpoint again, selected by ID or time range. Each keeps its `webhook-id` and starts a new retry schedule. With the `pylota` profile, IDs that cannot be replayed are listed in `skipped` instead of failing the request.",
		example:         `{"since":"2026-01-31T12:00:00Z","status":"missed"}`,
		exampleResponse: `{"queued":12,"in_progress":1}`}, s.svc.History.Replay)
	route(s, op{method: "GET", path: "/v1/replays", spec: operation.ListReplays, tag: tag, summary: "List background replays",
		about: "Returns the newest first."}, s.svc.History.ListReplays)
	route(s, op{method: "GET", path: "/v1/replays/{id}", spec: operation.GetReplay, tag: tag, summary: "Get a background replay"}, s.svc.History.GetReplay)
	route(s, op{method: "POST", path: "/v1/replays/{id}/cancel", spec: operation.CancelReplay, tag: tag, summary: "Cancel a background replay",
		about: "Deliveries that are already queued are still sent."}, s.svc.History.CancelReplay)
}

func (s *server) deliveries() {
	const tag, dead = "Deliveries", "Dead letters"
	route(s, op{method: "GET", path: "/v1/deliveries", spec: operation.ListDeliveries, tag: tag, summary: "List an endpoint's deliveries",
		about:           "Returns the newest first.",
		exampleResponse: `{"items":[` + exampleDelivery + `]}`}, s.svc.History.ListDeliveries)
	route(s, op{method: "GET", path: "/v1/webhooks/{id}/deliveries/{event_id}", spec: operation.GetDelivery, tag: tag, summary: "Get a delivery",
		exampleResponse: exampleDelivery}, s.svc.History.GetDelivery)
	route(s, op{method: "POST", path: "/v1/webhooks/{id}/deliveries/{event_id}/replay", spec: operation.ReplayDelivery, tag: tag, status: http.StatusAccepted,
		summary: "Retry or replay a delivery",
		about:   "The delivery takes the endpoint's next request, even through a backlog or an open circuit breaker. If something delays it, `waiting` says what and until when."}, s.svc.History.ReplayDelivery)
	route(s, op{method: "POST", path: "/v1/deliveries/cancel", spec: operation.CancelDeliveries, tag: tag, summary: "Cancel pending deliveries",
		about: "Cancels the pending deliveries that match all filters, at the endpoints visible to the API key. A request without a filter is refused. " +
			"One request examines up to 10,000 deliveries: repeat it with next_cursor until that is null, and add up the counts. " +
			"A canceled delivery does not count as failed, and only a replay that names its event sends it.",
		example: `{"tenant_id":"acme","type":"order.paid","dry_run":true}`}, s.svc.History.CancelDeliveries)
	route(s, op{method: "GET", path: "/v1/dead-letters", spec: operation.ListDeadLetters, tag: dead, summary: "List dead letters",
		about: "Returns the newest first."}, s.svc.History.ListDeadLetters)
	route(s, op{method: "GET", path: "/v1/dead-letters/{id}", spec: operation.GetDeadLetter, tag: dead, summary: "Get a dead letter"}, s.svc.History.GetDeadLetter)
	route(s, op{method: "POST", path: "/v1/dead-letters/replay", spec: operation.ReplayDeadLetters, tag: dead, status: http.StatusAccepted, summary: "Replay dead letters",
		example: `{"ids":["ded_1042"]}`}, s.svc.History.ReplayDeadLetters)
	route(s, op{method: "POST", path: "/v1/dead-letters/bulk-replay", spec: operation.BulkReplayDeadLetters, tag: dead, status: http.StatusAccepted, summary: "Replay dead letters by filter",
		about:   "Queues up to 500 dead letters, each endpoint's oldest events first, and reports those that cannot be replayed. Repeat the request with next_cursor until that is null.",
		example: `{"tenant_id":"acme"}`}, s.svc.History.BulkReplayDeadLetters)
	route(s, op{method: "POST", path: "/v1/dead-letters/discard", spec: operation.DiscardDeadLetters, tag: dead, summary: "Discard dead letters",
		about:   "Removes the dead letters without sending them. Their attempts are kept.",
		example: `{"ids":["ded_1042"]}`}, s.svc.History.DiscardDeadLetters)
}

func (s *server) admin() {
	const types, tenants, keys = "Event types", "Tenants", "API keys"
	route(s, op{method: "PUT", path: "/v1/event-types/{name}", spec: operation.PutEventType, tag: types, summary: "Create or update an event type",
		about:     "Omitted fields keep their values. If `validate` is true, events that do not match the schema are rejected.",
		example:   `{"description":"An order was paid.","example":{"order_id":"1042"},"schema":{"type":"object","required":["order_id"]},"validate":true}`,
		largeBody: true}, s.svc.EventTypes.PutEventType)
	route(s, op{method: "GET", path: "/v1/event-types", spec: operation.ListEventTypes, tag: types, summary: "List event types"}, s.svc.EventTypes.ListEventTypes)
	route(s, op{method: "GET", path: "/v1/event-types/{name}", spec: operation.GetEventType, tag: types, summary: "Get an event type"}, s.svc.EventTypes.GetEventType)
	register(s, op{method: "DELETE", path: "/v1/event-types/{name}", spec: operation.DeleteEventType, tag: types,
		summary: "Delete an event type", status: http.StatusNoContent}, deleteEventType(s.svc))
	route(s, op{method: "PUT", path: "/v1/tenants/{id}", spec: operation.PutTenant, tag: tenants, summary: "Create or update a tenant",
		about:   "Omitted fields keep their values.",
		example: `{"name":"Acme","events_days":14}`}, s.svc.Tenants.PutTenant)
	route(s, op{method: "PATCH", path: "/v1/tenants/{id}", spec: operation.UpdateTenant, tag: tenants, summary: "Update a tenant",
		about:   "Changes only the given fields. Tenants can be used before they have an entry, so a missing entry is created.",
		example: `{"name":"Acme Ltd"}`}, s.svc.Tenants.UpdateTenant)
	route(s, op{method: "GET", path: "/v1/tenants", spec: operation.ListTenants, tag: tenants, summary: "List tenants", about: "Returns the tenants that have an entry. A partner key sees only its own tenants."}, s.svc.Tenants.ListTenants)
	route(s, op{method: "GET", path: "/v1/tenants/{id}", spec: operation.GetTenant, tag: tenants, summary: "Get a tenant"}, s.svc.Tenants.GetTenant)
	routeNoContent(s, op{method: "DELETE", path: "/v1/tenants/{id}", spec: operation.DeleteTenant, tag: tenants,
		summary: "Delete a tenant", about: "Removes the tenant's entry and the records of its erased events, and ends its portal and pull sessions. " +
			"Offboard and erase the tenant first: while it has API keys, endpoints or event data, the request gets 409."}, s.svc.Tenants.DeleteTenant)
	route(s, op{method: "POST", path: "/v1/tenants/{id}/offboard", spec: operation.OffboardTenant, tag: tenants, summary: "Offboard a tenant",
		about: "Suspends the tenant, revokes its API keys, ends its portal links, sessions and app tokens, and deletes its endpoints with their pending deliveries. " +
			"Its entry, events and usage are kept. This operation is safe to repeat."}, s.svc.Tenants.OffboardTenant)
	route(s, op{method: "POST", path: "/v1/keys", spec: operation.CreateKey, tag: keys, status: http.StatusCreated, summary: "Create an API key",
		about:   "Save the returned key. It will not be shown again.",
		example: `{"name":"Acme backend","tenant_id":"acme","permissions":["events:write","read"]}`}, s.svc.Keys.CreateKey)
	route(s, op{method: "GET", path: "/v1/keys", spec: operation.ListKeys, tag: keys, summary: "List API keys"}, s.svc.Keys.ListKeys)
	routeNoContent(s, op{method: "DELETE", path: "/v1/keys/{id}", spec: operation.RevokeKey, tag: keys, summary: "Revoke an API key"}, s.svc.Keys.RevokeKey)
	route(s, op{method: "GET", path: "/v1/audit-log", spec: operation.ListAudit, tag: "Audit log", summary: "List audit log entries",
		about: "Returns the newest first."}, s.svc.History.ListAudit)
}

func (s *server) partners() {
	const tag = "Partners"
	route(s, op{method: "PUT", path: "/v1/partners/{id}", spec: operation.PutPartner, tag: tag, summary: "Create, update or suspend a partner",
		about: "While a partner is suspended, its endpoints and its tenants' endpoints receive only tests. Deliveries stay pending and resume within a minute of " +
			"reactivation. Deliveries that have left the replay window by then fail with `event_unavailable`. You can use a partner ID without creating it first.",
		example: `{"name":"Northwind","status":"active"}`}, s.svc.Tenants.PutPartner)
	route(s, op{method: "GET", path: "/v1/partners", spec: operation.ListPartners, tag: tag, summary: "List partners",
		about: "Returns the newest first."}, s.svc.Tenants.ListPartners)
	route(s, op{method: "GET", path: "/v1/partners/{id}", spec: operation.GetPartner, tag: tag, summary: "Get a partner"}, s.svc.Tenants.GetPartner)
	routeNoContent(s, op{method: "DELETE", path: "/v1/partners/{id}", spec: operation.DeletePartner, tag: tag,
		summary: "Delete a partner", about: "Removes the partner's entry. Its events then belong only to their tenants. " +
			"While the partner has API keys, endpoints or tenants, the request gets 409."}, s.svc.Tenants.DeletePartner)
}

func (s *server) erasures() {
	routeBody(s, op{method: "POST", path: "/v1/erasures", spec: operation.Erase, tag: "Events", summary: "Erase event data",
		about: "Permanently erases event data and recorded responses, by event ID, identity or tenant. Pending deliveries become dead letters with " +
			"`event_unavailable` and cannot be replayed. Event metadata and delivery results are kept. " +
			"Erasing a whole tenant also removes its events' identities, owners and subjects, and ends its portal sessions and app tokens. " +
			"Other nodes stop sending within seconds, but requests " +
			"in flight are not canceled. This operation is safe to repeat. An empty or null selector is rejected.",
		example: `{"tenant_id":"acme","identity_id":"user-17"}`}, s.svc.Tenants.Erase)
}

func (s *server) sentinels() {
	const tag = "Sentinels"
	route(s, op{method: "POST", path: "/sentinels", spec: operation.CreateSentinel, tag: tag, status: http.StatusCreated, summary: "Create a sentinel",
		about:   "A callback URL first receives a challenge and must echo it within 10 seconds. No events are sent until it does.",
		example: `{"prUrl":"https://github.com/acme/shop/pull/42","sessionId":"agent-1"}`}, s.svc.Agents.CreateSentinel)
	route(s, op{method: "GET", path: "/sentinels", spec: operation.ListSentinels, tag: tag, summary: "List sentinels",
		about: "Returns the newest first."}, s.svc.Agents.ListSentinels)
	route(s, op{method: "GET", path: "/sentinels/{id}", spec: operation.GetSentinel, tag: tag, summary: "Get a sentinel"}, s.svc.Agents.GetSentinel)
	route(s, op{method: "PATCH", path: "/sentinels/{id}", spec: operation.UpdateSentinel, tag: tag, summary: "Update a sentinel",
		example: `{"status":"paused"}`}, s.svc.Agents.UpdateSentinel)
	route(s, op{method: "DELETE", path: "/sentinels/{id}", spec: operation.DeleteSentinel, tag: tag, summary: "Delete a sentinel",
		about: "Deletes the signing secret and stops watching. Pending deliveries become dead letters with `sentinel_removed`."}, s.svc.Agents.DeleteSentinel)
	route(s, op{method: "POST", path: "/sentinels/{id}/poll", spec: operation.PollSentinel, tag: tag, summary: "Poll a sentinel's provider now"}, s.svc.Agents.PollSentinel)
	route(s, op{method: "GET", path: "/v1/sentinel-providers", spec: operation.ListSentinelProviders, tag: tag, summary: "List sentinel providers"}, s.svc.Agents.ListSentinelProviders)
	route(s, op{method: "GET", path: "/v1/sentinel-providers/{slug}", spec: operation.GetSentinelProvider, tag: tag, summary: "Get a sentinel provider"}, s.svc.Agents.GetSentinelProvider)

	const experimental = " MCP Events is an experimental protocol."
	routeBody(s, op{method: "POST", path: "/v1/mcp/call", spec: operation.CallMCP, tag: tag, summary: "Call an MCP Events method",
		about:   "The API key is the subscriber, with all of its rights. `surehook mcp` uses this route. A JSON-RPC error also has the status 200." + experimental,
		example: `{"method":"events/list"}`}, s.svc.Agents.CallMCP)
	routeBody(s, op{method: "POST", path: "/v1/mcp/forward", spec: operation.ForwardMCP, tag: tag, summary: "Forward a user's MCP Events call",
		about:   "The call has only the tenant's rights, and counts against its limits. Return `result` or `error` to the MCP client unchanged; both have the status 200." + experimental,
		example: `{"tenant_id":"acme","user":"user-17","method":"events/list"}`}, s.svc.Agents.ForwardMCP)
	routeBody(s, op{method: "POST", path: "/v1/mcp/end", spec: operation.EndMCPSubscriptions, tag: tag, summary: "End a user's MCP subscriptions",
		about:   "Pending deliveries become dead letters with `sentinel_removed`. The user can subscribe again if you forward the call.",
		example: `{"tenant_id":"acme","user":"user-17"}`}, s.svc.Agents.EndMCPSubscriptions)
}

func (s *server) pulls() {
	const tag = "Pull"
	about := "Returns events in order of arrival. Set `wait` for long polling, or send `Accept: text/event-stream` for server-sent events."
	register(s, op{method: "GET", path: "/v1/webhooks/{id}/events", spec: operation.PullEvents, tag: tag, out: PullView{}, stream: true,
		summary: "Pull an endpoint's events", about: about}, s.pullWebhook)
	route(s, op{method: "POST", path: "/v1/webhooks/{id}/ack", spec: operation.AckEvents, tag: tag, summary: "Acknowledge an endpoint's events",
		about:   "Marks the deliveries up to the cursor as succeeded. This operation is safe to repeat.",
		example: `{"cursor":"NEXT_CURSOR"}`}, s.svc.Pull.AckWebhook)
	route(s, op{method: "GET", path: "/v1/webhooks/{id}/inbox", spec: operation.GetInbox, tag: tag, summary: "Get an endpoint's inbox size"}, s.svc.Pull.GetInbox)
	route(s, op{method: "GET", path: "/v1/sessions", spec: operation.ListSessions, tag: tag, summary: "List sessions",
		about: "Returns the newest first."}, s.svc.Pull.ListSessions)
	route(s, op{method: "PUT", path: "/v1/sessions/{id}", spec: operation.OpenSession, tag: tag, summary: "Open a session or keep it alive",
		about:   "If the session has ended, this fails with `session_not_alive`. Set `anew` to start a new session with the same ID.",
		example: `{"anew":true}`}, s.svc.Pull.OpenSession)
	route(s, op{method: "GET", path: "/v1/sessions/{id}", spec: operation.GetSession, tag: tag, summary: "Get a session"}, s.svc.Pull.GetSession)
	routeNoContent(s, op{method: "DELETE", path: "/v1/sessions/{id}", spec: operation.CloseSession, tag: tag, summary: "Close a session",
		about: "Disables the session's endpoints. Events left in its inbox become dead letters."}, s.svc.Pull.CloseSession)
	register(s, op{method: "GET", path: "/v1/sessions/{id}/events", spec: operation.PullSession, tag: tag, out: PullView{}, stream: true,
		summary: "Pull a session's events", about: "The first pull opens the session. " + about}, s.pullSession)
	route(s, op{method: "POST", path: "/v1/sessions/{id}/ack", spec: operation.AckSession, tag: tag, summary: "Acknowledge a session's events",
		example: `{"cursor":"NEXT_CURSOR"}`}, s.svc.Pull.AckSession)
}

func (s *server) sources() {
	const tag = "Sources"
	route(s, op{method: "GET", path: "/v1/sources", spec: operation.ListSources, tag: tag, summary: "List sources",
		about: "Returns the sources of all nodes, by name. Counts cover all nodes and survive restarts. Figures from other nodes are about a second old."}, s.svc.Sources.ListSources)
	route(s, op{method: "GET", path: "/v1/sources/{name}/refusals", spec: operation.ListSourceRefusals, tag: tag, summary: "List a source's refused messages",
		about: "Returns messages that could not become events, newest first. A whole message stays until it is reprocessed or discarded, unless the broker's dead letters have it too. Other entries stay for up to 7 days. Requests with a bad signature are only counted."}, s.svc.Sources.ListSourceRefusals)
	routeBody(s, op{method: "POST", path: "/v1/sources/preview", spec: operation.PreviewSource, tag: tag, summary: "Preview a source's event",
		about:   "Decodes and validates a sample or a refused message as its source does, and stores nothing. It does not check whether the event's ID is in use.",
		example: `{"transform":"{'type': 'order.paid', 'data': body}","message":{"body":"{\"total\":150}"}}`}, s.svc.Sources.PreviewSource)
	route(s, op{method: "POST", path: "/v1/sources/{name}/reprocess", spec: operation.ReprocessRefusals, tag: tag, summary: "Reprocess a source's refused messages",
		about: "Runs the messages that were kept whole through this node's settings of the source, oldest first. Accepted, duplicate and skipped messages leave the list. " +
			"Events of tenants that were erased after a message arrived are dropped. Repeating the request creates no second event.",
		example: `{}`}, s.svc.Sources.ReprocessRefusals)
	route(s, op{method: "POST", path: "/v1/sources/{name}/discard", spec: operation.DiscardRefusals, tag: tag, summary: "Discard a source's refused messages",
		about:   "Deletes refused messages for good, which makes room for others. The rows of an outbox table cannot be discarded here.",
		example: `{"all":true}`}, s.svc.Sources.DiscardRefusals)
	routeNoContent(s, op{method: "POST", path: "/v1/sources/{name}/take-over", spec: operation.TakeOverSource, tag: tag, summary: "Take over an outbox table",
		about: "Makes this store the reader of the source's table, although it has seen another installation read it. Stop that installation first, or each gets only some of the events. " +
			"The source starts shortly, once the store has an endpoint. The response is 409 while a node of 1.3 or earlier is registered."}, s.svc.Sources.TakeOverSource)
	routeNoContent(s, op{method: "POST", path: "/v1/sources/{name}/retire", spec: operation.RetireSource, tag: tag, summary: "Retire a source",
		about: "Removes a source that no node runs from the list, with its counts, and ends its problem. An outbox table is not changed. " +
			"The response is 409 while a node runs the source, for 30 seconds after such a node has crashed, and while the store has the only copy of a refused message."}, s.svc.Sources.RetireSource)
}

func (s *server) overviews() {
	const tag = "Overview"
	route(s, op{method: "GET", path: "/v1/status", spec: operation.GetStatus, tag: tag, summary: "Check whether Surehook is healthy",
		about: "Returns the verdict, each problem with its remedy, and the state of the deliveries that the API key sees. " +
			"An unhealthy server also responds with 200, even if its database is unreachable, so read `healthy`."}, s.getStatus)
	route(s, op{method: "POST", path: "/v1/pause", spec: operation.Pause, tag: tag, summary: "Pause the installation",
		about: "Stops all sending on every node within 5 seconds, until the installation is resumed. Events are still accepted. " +
			"If the installation is paused already, that pause is returned unchanged. The response is 409 while a node of an earlier release runs.",
		example: `{"reason":"release 42 publishes wrong invoices"}`}, s.svc.Status.Pause)
	routeNoContent(s, op{method: "POST", path: "/v1/resume", spec: operation.Resume, tag: tag, summary: "Resume the installation",
		about: "Ends the pause, also that of a restored store. Receivers get the backlog by slow start. This operation is safe to repeat."}, s.svc.Status.Resume)
	route(s, op{method: "GET", path: "/v1/overview", spec: operation.Overview, tag: tag, summary: "Get endpoint and delivery counts",
		about: "Covers the endpoints visible to the API key."}, s.svc.Status.GetOverview)
	route(s, op{method: "GET", path: "/v1/stats", spec: operation.Stats, tag: tag, summary: "Get statistics for all endpoints",
		about: "Returns attempt counts and latency over time for the endpoints visible to the API key, including deleted endpoints and excluding tests. If `since` is a multiple of the step, the latest bucket can lag by 10 seconds."}, s.svc.Status.GetStats)
	route(s, op{method: "GET", path: "/v1/attempts", spec: operation.FollowAttempts, tag: tag, summary: "Follow all attempts",
		about: "Lists the attempts at all endpoints visible to the API key, including deleted endpoints, oldest first. Keep `next`, and pass it as `cursor` to get every attempt that is recorded later."},
		s.svc.History.FollowAttempts)
	route(s, op{method: "GET", path: "/v1/usage", spec: operation.ListUsage, tag: tag, summary: "List usage",
		about: "Returns one item for each day and tenant, oldest day first, or ranks the tenants over a period. A tenant's or partner's key sees only its own usage. The counts are at most 5 seconds old."}, s.svc.Tenants.ListUsage)
	route(s, op{method: "GET", path: "/v1/webhooks/{id}/lane", spec: operation.WebhookLane, tag: tag, summary: "Get an endpoint's queue",
		about: "Returns the queue and circuit breaker state on this node. Each delivering node has its own."}, s.svc.Status.GetWebhookQueue)
	route(s, op{method: "GET", path: "/v1/webhooks/{id}/pending", spec: operation.WebhookPending, tag: tag, summary: "Count an endpoint's pending deliveries",
		about: "To list them, call `GET /v1/events` with `webhook_id` and `status=pending`."}, s.svc.Status.CountPending)
	route(s, op{method: "GET", path: "/v1/system", spec: operation.System, tag: tag, summary: "Get system status",
		about: "`lanes` describes this node's queues. The other counts cover the whole database."}, s.svc.Status.GetSystemStatus)
	route(s, op{method: "GET", path: "/v1/problems", spec: operation.ListProblems, tag: tag, summary: "List current problems",
		about: "Returns the failures that need the operator, as this node sees them. The list is empty on a healthy server."}, s.listProblems)
	route(s, op{method: "GET", path: "/v1/nodes", spec: operation.Nodes, tag: tag, summary: "List nodes",
		about: "Returns the servers that share the database, oldest first."}, s.svc.Status.ListNodes)
	route(s, op{method: "GET", path: "/v1/lanes", spec: operation.Lanes, tag: tag, summary: "List this node's busiest queues",
		about: "Returns up to 20 queues: first those with the most deliveries in memory, then those with an open or half-open circuit breaker."}, s.svc.Status.ListQueues)
}

func (s *server) sessions() {
	routeBody(s, op{method: "POST", path: "/v1/portal-links", spec: operation.CreatePortalLink, tag: "Portal", status: http.StatusCreated,
		summary: "Create a portal link", about: "Returns a single-use link to a tenant's portal, which shows the tenant's endpoints, events and attempts. " +
			"The session ends after eight hours, after one idle hour, or when the API key that created the link is revoked.",
		example: `{"tenant_id":"acme","permissions":["read","webhooks:manage"]}`}, s.createPortalLink)
}

// createPortalLink makes a relative link absolute.
func (s *server) createPortalLink(ctx context.Context, c *access.Principal, in signin.PortalLinkInput) (*signin.PortalLink, error) {
	link, err := s.svc.SignIn.CreatePortalLink(ctx, c, in)
	if err != nil {
		return nil, err
	}
	r := ctx.Value(exchangeKey{}).(exchange).r
	link.MakeAbsolute(r.Host, r.TLS != nil)
	return link, nil
}
