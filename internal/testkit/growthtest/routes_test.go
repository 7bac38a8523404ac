package growthtest

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/server/console"
	"github.com/surehook/surehook/internal/server/svix"
)

// unmeasured lists the routes that are not requested, with the reasons.
var unmeasured = map[string]string{
	`/live$`: "a stream that repeats /v1/overview",
	`/static/|/logo(-dark)?$|/login$|^/(console|portal|docs|healthz|readyz|metrics)$`: "files, redirects and forms that do not read the store, and probes",
	`/sentinels/\{|/sentinel-providers/.`:                                             "not covered: the test's data has no sentinel",
}

// parameters says which of a tenant's values fills a path parameter. The first match counts.
var parameters = []struct{ pattern, value string }{
	{`(/v1/webhooks/)\{id}(/events|/inbox)`, "pull"},
	{`(/operational-webhook/endpoint/)\{\w+}()`, "operational"},
	{`(/(?:webhooks|endpoints?)/)\{\w+}()`, "endpoint"},
	{`(/(?:events|msg|deliveries)/)\{\w+}()`, "event"},
	{`(/attempts/)\{\w+}()`, "attempt"},
	{`(/attempt/)\{\w+}()`, "svix attempt"},
	{`(/(?:app|tenants)/)\{\w+}()`, "tenant"},
	{`(/partners/)\{\w+}()`, "partner"},
	{`(/profiles/)\{\w+}()`, "profile"},
	{`(/sources/)\{\w+}()`, "source"},
	{`(/sessions/)\{\w+}()`, "session"},
	{`(/(?:replays|background-task)/)\{\w+}()`, "task"},
	{`(/dead-letters/)\{\w+}()`, "dead letter"},
	{`(/event-types?/)\{\w+}()`, "type"},
}

// filters lists further queries for the routes that match a pattern. A word in braces is a tenant's value.
var filters = map[string][]string{
	`^/(v1|console|portal)/events$`: {"status=pending", "status=dead", "status=succeeded", "type=a.*", "since={since}", "webhook_id={endpoint}",
		"webhook_id={endpoint}&status=pending", "webhook_id={endpoint}&status=succeeded", "tenant_id={tenant}", "tenant_id={tenant}&status=pending",
		"search=absent&since={since}", "search=absent&tenant_id={tenant}&status=pending", "id={event}&tenant_id={tenant}"},
	`^/console/search$`:            {"q={event}"},
	`/endpoints/{id}$`:             {"tab=history", "tab=replay"},
	`^/v1/deliveries$`:             {"webhook_id={endpoint}", "webhook_id={endpoint}&status=succeeded", "webhook_id={endpoint}&status=dead"},
	`^/v1/dead-letters$`:           {"tenant_id={tenant}", "webhook_id={endpoint}", "data=true"},
	`^/(v1|console)/tenants$`:      {"search={tenant}"},
	`^/console/sessions/.`:         {"tenant_id={tenant}"},
	`^/v1/usage$`:                  {"tenant_id={tenant}", "partner_id={partner}", "sort=bytes&since={since}"},
	`^/v1/webhooks$`:               {"tenant_id={tenant}", "state=failing"},
	`^/v1/webhooks/{id}/attempts$`: {"outcome=failed", "event_type=a.b", "event_id={event}"},
	`^/api/v1/.*/msg$`:             {"status=2", "after={since}", "before={since}", "iterator={event}"},
	`^/api/v1/.*/attempt/endpoint`: {"status=2", "with_msg=true", "before={since}"},
}

// request is one route with one query, for one caller.
type request struct {
	name   string // the store, the caller, the route and the query
	route  string
	path   string
	header http.Header
}

// readRoutes returns the paths that the three route tables serve with GET.
func (s *site) readRoutes() []string {
	pages, err := console.New(console.Options{})
	s.check(err)
	defer pages.Close()
	var routes []string
	for _, pattern := range slices.Concat(svix.Routes(), pages.Routes()) {
		if path, ok := strings.CutPrefix(pattern, "GET "); ok {
			routes = append(routes, strings.TrimSuffix(path, "{$}"))
		}
	}
	for path, operations := range gjson.Parse(s.call("GET", "/openapi.json", "", "paths")).Map() {
		if operations.Get("get").Exists() {
			routes = append(routes, path)
		}
	}
	slices.Sort(routes)
	return slices.DeleteFunc(routes, func(route string) bool { return reason(unmeasured, route) != "" })
}

// reason returns the value of a pattern that matches text, or "".
func reason(patterns map[string]string, text string) string {
	for pattern, why := range patterns {
		if regexp.MustCompile(pattern).MatchString(text) {
			return why
		}
	}
	return ""
}

// requests returns every query of a route, about a tenant.
func (s *site) requests(route, caller string, t tenant, header http.Header) []request {
	t["type"] = "a.b"
	t["source"] = "pay"
	t["since"] = time.UnixMilli(s.now - dayMs).UTC().Format(time.RFC3339)
	path := route
	for _, p := range parameters {
		path = regexp.MustCompile(p.pattern).ReplaceAllString(path, "${1}"+t[p.value]+"${2}")
	}
	if strings.Contains(path, "{") {
		s.t.Fatalf("%s has an unknown parameter: add it to parameters", route)
	}
	queries := []string{""}
	for pattern, more := range filters {
		if regexp.MustCompile(pattern).MatchString(route) {
			queries = append(queries, more...)
		}
	}
	var out []request
	for _, query := range queries {
		r := request{name: s.t.Name() + " " + caller + " " + route + "?" + query, route: route, header: header}
		for name, value := range t {
			query = strings.ReplaceAll(query, "{"+name+"}", value)
		}
		r.path = path + "?" + query
		out = append(out, r)
	}
	return out
}

// allRequests asks for each route as each kind of caller.
func (s *site) allRequests(routes []string, busy, small tenant) []request {
	bearer := func(key string) http.Header { return http.Header{"Authorization": {"Bearer " + key}} }
	cookie := func(value string) http.Header { return http.Header{"Cookie": {value}} }
	operator := cookie(s.signIn("/console/login", "key", s.admin))
	var out []request
	for _, route := range routes {
		add := func(caller string, t tenant, header http.Header) {
			out = append(out, s.requests(route, caller, t, header)...)
		}
		switch {
		case strings.HasPrefix(route, "/console"):
			add("platform", busy, operator)
		case strings.HasPrefix(route, "/portal"):
			add("busy", busy, cookie(busy["portal"]))
			add("small", small, cookie(small["portal"]))
		default:
			add("platform", busy, bearer(s.admin))
			add("busy", busy, bearer(busy["key"]))
			add("small", small, bearer(small["key"]))
			add("small partner", small, bearer(small["partner key"]))
		}
	}
	return out
}
