package traffic

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/server/console"
	"github.com/surehook/surehook/internal/server/svix"
)

// call is one route with one set of arguments. A word in angle brackets is one of the abuser's values.
type call struct {
	method, route string
	path          string // route with placeholders for its parameters
	arguments     string // the query of a GET, or else the body
}

func (c call) String() string {
	return strings.TrimSpace(c.method + " " + c.route + " " + c.arguments)
}

// skippedRoutes would end the abuser's credentials, or serve files that are the same for everyone.
// replace-secondary needs the result of the latest rotation, and then does the work of PATCH /v1/webhooks/{id}.
var skippedRoutes = regexp.MustCompile(`/(logout|login|open|replace-secondary)$|/static/|/logo(-dark)?$|^GET /portal$`)

// pathValues says which value fills the path parameter after a prefix. The first rule that
// matches the method and route counts. Changes go to a spare endpoint, so that the main
// one keeps its history.
var pathValues = []struct{ route, prefix, value string }{
	{`/v1/webhooks/\{id}/(events|inbox|ack)`, `webhooks`, "inbox"},
	{`^GET |replay|recover|resend|/expressions`, `webhooks|endpoints?`, "endpoint"},
	{``, `webhooks|endpoints?`, "spare"},
	{`/cancel$`, `events`, "scheduled"},
	{``, `events|msg|deliveries`, "event"},
	{``, `attempts`, "attempt"},
	{``, `attempt`, "svix_attempt"},
	{``, `sessions`, "session"},
	{``, `sentinels`, "sentinel"},
	{``, `sentinel-providers`, "provider"},
	{``, `replays`, "replay"},
	{``, `background-task`, "task"},
	{``, `dead-letters`, "letter"},
	{``, `event-types?`, "type"},
	{``, `\w+`, "tenant"},
}

// costliestArguments lists the arguments of the routes that match a pattern. The first
// match counts. Other routes get none, except for the largest page of a REST list.
var costliestArguments = []struct {
	route     string
	arguments []string
}{
	{`^GET /(v1|portal)/events$`, []string{"", "search=absent", "search=a", "subject=absent", "status=succeeded", "webhook_id=<endpoint>&type=absent"}},
	{`^GET /v1/webhooks/\{id}/attempts$`, []string{"", "http_status=599"}},
	{`^GET /v1/deliveries$`, []string{"webhook_id=<endpoint>&status=succeeded", "webhook_id=<inbox>"}},
	{`^GET /v1/dead-letters$`, []string{"", "data=true"}},
	{`^GET /v1/(webhooks/\{id}/)?stats$`, []string{"<buckets>"}},
	{`^GET /api/v1/.*/msg$`, []string{"limit=250", "limit=250&channel=absent"}},
	{`^GET /api/v1/.*/attempt(/\w+/\{\w+})?$`, []string{"limit=250&with_msg=true"}},
	{`^GET /portal/(chart)?$`, []string{"window=week&chart=1"}},
	{`^GET /portal/endpoints/\{id}$`, []string{"", "http_status=599"}},

	{`^POST /v1/events$`, []string{`{"type":"<type>","data":<large_data>}`}},
	{`^POST /v1/events/batch$`, []string{"<large_batch>", "<long_batch>"}},
	{`^POST /v1/preview$`, []string{`{"event_id":"<event>","filter":<filter>}`, `{"event_id":"<event>"}`}},
	{`^POST /v1/webhooks/\{id}/replay$`, []string{`{"since":"<since>","status":"dead"}`, `{"since":"<since>","background":true}`}},
	{`^POST /v1/dead-letters/replay$`, []string{`{"ids":<letters>}`}},
	{`^POST /v1/deliveries/cancel$`, []string{`{"since":"<since>","dry_run":true}`}},
	{`^POST /v1/dead-letters/discard$`, []string{`{"ids":["<letter>"]}`}}, // the replays need the others
	{`^POST /v1/webhooks/\{id}/ack$`, []string{`{"cursor":"<cursor>"}`}},
	{`^POST /v1/sessions/\{id}/ack$`, []string{`{"cursor":"<session_cursor>"}`}},
	{`^POST /v1/check-url$`, []string{`{"url":"<receiver>"}`}},
	{`^POST /v1/mcp/call$`, []string{`{"method":"events/list"}`}},
	{`^POST /v1/mcp/forward$`, []string{`{"tenant_id":"<tenant>","user":"u","method":"events/list"}`}},
	{`^POST /v1/mcp/end$`, []string{`{"tenant_id":"<tenant>","user":"u"}`}},
	{`^POST /v1/webhooks$`, []string{`{"url":"<receiver>","filter":<filter>}`}},
	{`^PATCH /v1/webhooks/\{id}$`, []string{`{"filter":<filter>}`}},
	{`^POST /sentinels$`, []string{`{"subject":"unused:1","sessionId":"<session>"}`}},
	{`^PATCH /sentinels/`, []string{`{"status":"paused"}`}},

	{`^POST /api/v1/.*/msg$`, []string{`{"eventType":"<type>","payload":<large_data>}`}},
	{`^POST /api/v1/.*/(send-example|precheck/active)$`, []string{`{"eventType":"<type>"}`}},
	{`^POST /api/v1/.*/(recover|replay-missing|bulk-replay)$`, []string{`{"since":"<since>"}`}},
	{`^P\w+ /api/v1/.*/endpoint(/\{\w+})?$`, []string{`{"url":"<receiver>"}`}},
	{`^POST /api/v1/.*/rotate$`, []string{`{"key":"<secret>"}`}},
	{`^P\w+ /api/v1/.*/headers$`, []string{`{"headers":{"a":"b"}}`}},
	{`^P\w+ /(api/)?v1/`, []string{`{}`}},

	{`^POST /portal/endpoints/\{id}/expressions$`, []string{"event=event_id%3D<event>&filter=<form_filter>"}},
	{`^POST /portal/endpoints/\{id}/replay$`, []string{"since=<since>"}},
	{`^POST /portal/events/\{id}/replay$`, []string{"webhook_id=<endpoint>"}},
	{`^POST /portal/dead-letters$`, []string{"action=replay&all=yes"}},
	{`^POST /portal/events/cancel/deliveries$`, []string{"sure=yes?type=absent"}},
	{`^POST /portal/.*/authentication$`, []string{"setting=oauth2&remove=1&sure=yes"}},
	{`^POST /portal/`, []string{"url=<receiver>&other_types=unused&overlap_hours=1&secret=<secret>&sure=yes"}},
}

// calls returns the calls for every route of the REST API, the Svix API and the portal. Reads
// come first and publishing last, so that the reads meet the stated amount of data.
func (a *abuser) calls(ctx context.Context) (calls []call) {
	pages, err := console.New(console.Options{})
	if err != nil {
		a.fail(fmt.Errorf("list the portal's routes: %w", err))
		return nil
	}
	defer pages.Close()
	for _, pattern := range slices.Concat(svix.Routes(), pages.Routes()) {
		method, route, _ := strings.Cut(strings.TrimSuffix(pattern, "{$}"), " ")
		if strings.HasPrefix(route, "/api/") || strings.HasPrefix(route, "/portal") {
			calls = append(calls, callsOf(method, route, "")...)
		}
	}
	for route, methods := range a.admin(ctx, "GET", "/openapi.json", "").Get("paths").Map() {
		for method, documented := range methods.Map() {
			page := ""
			if most := documented.Get(`parameters.#(name=="limit").schema.maximum`); most.Exists() {
				page = "limit=" + most.String()
			}
			calls = append(calls, callsOf(strings.ToUpper(method), route, page)...)
		}
	}
	slices.SortFunc(calls, func(x, y call) int { return cmp.Or(x.stage()-y.stage(), strings.Compare(x.String(), y.String())) })
	return calls
}

// stages orders the calls, so that each finds the data that it needs. The last match counts.
var stages = []*regexp.Regexp{
	regexp.MustCompile(`^GET `),
	regexp.MustCompile(`^(POST|PUT|PATCH|DELETE) `),
	regexp.MustCompile(`^POST /v1/dead-letters/replay$`),
	regexp.MustCompile(`^POST .*(/bulk-replay|}/replay|/replay-missing|/recover|/dead-letters)$`),
	regexp.MustCompile(`^POST .*/(events|events/batch|msg)$`),
}

func (c call) stage() (stage int) {
	for i, pattern := range stages {
		if pattern.MatchString(c.method + " " + c.route) {
			stage = i
		}
	}
	return stage
}

func callsOf(method, route, page string) (calls []call) {
	name := method + " " + route
	if skippedRoutes.MatchString(name) {
		return nil
	}
	path := route
	for _, rule := range pathValues {
		if regexp.MustCompile(rule.route).MatchString(name) {
			path = regexp.MustCompile(`(/(?:`+rule.prefix+`)/)\{\w+}`).ReplaceAllString(path, "${1}<"+rule.value+">")
		}
	}
	variants := []string{""}
	for _, rule := range costliestArguments {
		if regexp.MustCompile(rule.route).MatchString(name) {
			variants = rule.arguments
			break
		}
	}
	for _, arguments := range variants {
		calls = append(calls, call{method: method, route: route, path: path, arguments: strings.Trim(page+"&"+arguments, "&")})
	}
	return calls
}
