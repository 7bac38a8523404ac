package api

import "github.com/surehook/surehook/internal/service/operation"

func (s *server) profiles() {
	const tag = "Profiles"
	route(s, op{method: "PUT", path: "/v1/profiles/{name}", spec: operation.PutProfile, tag: tag, summary: "Create or update a custom profile",
		about: "A custom profile reproduces the requests of another sender. An omitted field keeps its value, and null restores its default. While endpoints use it, a change of `envelope`, `headers`, `signatures` or `body_timestamp` gets 409. " +
			"The other settings apply to its endpoints at once.",
		example: `{"envelope":"payload","headers":{"X-Acme-Event":"{type}","X-Acme-Delivery":"{id}"},` +
			`"signatures":[{"header":"X-Acme-Signature","content":"{timestamp}.{body}","value":"t={timestamp},v1={signature}","separator":",v1="}]}`}, s.svc.Profiles.PutProfile)
	route(s, op{method: "GET", path: "/v1/profiles", spec: operation.ListProfiles, tag: tag, summary: "List custom profiles"}, s.svc.Profiles.ListProfiles)
	route(s, op{method: "GET", path: "/v1/profiles/{name}", spec: operation.GetProfile, tag: tag, summary: "Get a custom profile"}, s.svc.Profiles.GetProfile)
	routeBody(s, op{method: "POST", path: "/v1/profiles/compare", spec: operation.CompareRequests, tag: tag, largeBody: true, summary: "Compare another sender's requests with Surehook's",
		about: "Rebuilds each recorded request with its endpoint's secret, and lists the differences. Nothing is sent or stored. " +
			"Of a signature or a secret, the response says only whether it matches.",
		example: `{"requests":[{"time":"2026-01-31T12:00:00Z","method":"POST","host":"hooks.example.com","target":"/in",` +
			`"headers":[{"name":"X-Acme-Event","value":"order.paid"}],"body_base64":"e30="}]}`}, s.svc.Migration.CompareRequests)
	routeBody(s, op{method: "POST", path: "/v1/profiles/compare/endpoints", spec: operation.ComparedEndpoints, tag: tag, summary: "List the endpoints that a comparison should cover",
		about:   "Returns the checks of each endpoint that need no recorded request. Nothing is sent or stored.",
		example: `{"tenant_id":"acme"}`}, s.svc.Migration.ComparedEndpoints)
	routeNoContent(s, op{method: "DELETE", path: "/v1/profiles/{name}", spec: operation.DeleteProfile, tag: tag, summary: "Delete a custom profile",
		about: "A profile that endpoints use gets 409."}, s.svc.Profiles.DeleteProfile)
}
