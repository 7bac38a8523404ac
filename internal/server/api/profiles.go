package api

import "github.com/surehook/surehook/internal/service/operation"

func profileRoutes(s *server) {
	const tag = "Profiles"
	route(s, op{method: "PUT", path: "/v1/profiles/{name}", spec: operation.PutProfile, tag: tag, summary: "Create or replace a custom profile",
		about: "A custom profile reproduces the requests of another sender. While endpoints use it, a change of `envelope`, `headers`, `signatures` or `body_timestamp` gets 409. " +
			"The other settings apply to its endpoints at once.",
		example: `{"envelope":"payload","headers":{"X-Acme-Event":"{type}","X-Acme-Delivery":"{id}"},` +
			`"signatures":[{"header":"X-Acme-Signature","content":"{timestamp}.{body}","value":"t={timestamp},v1={signature}","separator":",v1="}]}`}, s.svc.Profiles.Put)
	route(s, op{method: "GET", path: "/v1/profiles", spec: operation.ListProfiles, tag: tag, summary: "List custom profiles"}, s.svc.Profiles.List)
	route(s, op{method: "GET", path: "/v1/profiles/{name}", spec: operation.GetProfile, tag: tag, summary: "Get a custom profile"}, s.svc.Profiles.Get)
	routeNoContent(s, op{method: "DELETE", path: "/v1/profiles/{name}", spec: operation.DeleteProfile, tag: tag, summary: "Delete a custom profile",
		about: "A profile that endpoints use gets 409."}, s.svc.Profiles.Delete)
}
