package console_test

import (
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// A form or a filter that is refused comes back as it was sent, with what is wrong.
func TestWhatWasTypedStays(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 410} })
		hook := s.hook(`{"url":"` + r.URL + `/in"}`)
		s.publish(`{"type":"a","data":1}`)
		s.until("it is dead", func() bool { return s.rest("GET", "/v1/overview", "")["dead_letters"] == 1.0 })
		b := s.signIn(adminKey)
		path := "/console/endpoints/" + hook
		b.get(path)
		b.sees(b.post(path+"/rotate", "overlap_hours", "999"), 400, `value="999"`, `role="alert"`)
		b.sees(b.post(path+"/rotate", "overlap_hours", "long"), 400, `value="long"`, "must be between 0 and 168 hours")
		b.sees(b.post(path+"/replay", "since", "yesterday", "until", "2026-01-01T10:00", "status", "failed"), 400, `value="yesterday"`, `value="2026-01-01T10:00"`, `value="failed" selected`, "must be a date and time")
		b.sees(b.post(path+"/replay", "since", "2026-02-01T10:00", "until", "2026-01-01T10:00"), 400, `value="2026-02-01T10:00"`, `role="alert"`)
		b.sees(b.get("/console/dead-letters?since=yesterday&webhook_id="+hook), 400, `value="yesterday"`, hook, "must be a date and time")
		b.sees(b.get("/console/events?since=yesterday&type=a.b"), 400, `value="yesterday"`, `value="a.b"`, "must be a date and time")
		id := s.rest("GET", "/v1/dead-letters", "")["items"].([]any)[0].(map[string]any)["id"].(string)
		b.get("/console/dead-letters")
		b.sees(b.post("/console/dead-letters", "action", "discard", "ids", id), 400, "checkbox", `value="`+id+`" checked`)
		b.sees(b.post("/console/dead-letters", "action", "replay"), 400, "Select at least one")
		b.sees(b.post("/console/tenants", "id", "a b", "name", "A B", "events_days", "many"), 400, `value="a b"`, `value="A B"`, `value="many"`)
		b.sees(b.post("/console/partners", "id", "a b", "name", "A B", "status", "suspended"), 400, `value="a b"`, `value="A B"`, ` selected>suspended`)
		b.sees(b.post("/console/keys", "name", "ci", "tenant_id", "a b", "permissions", "read", "others", "x y:z"), 400, `value="ci"`, `value="a b"`, `value="read" checked`, `value="x y:z"`)
		b.sees(b.post("/console/event-types", "name", "a.b", "description", "A B", "schema", "{", "example", "[1]"), 400, `value="a.b"`, `value="A B"`, ">{</textarea>", ">[1]</textarea>", "JSON")
	})
}

// What JSON has no number for, and a time that is past all years in UTC, are refused or
// taken as anything else that is typed; and no page breaks on them afterwards.
func TestNumbersAndTimesPastTheirEnds(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, nil)
		hook := s.hook(`{"url":"` + r.URL + `/in"}`)
		b := s.signIn(adminKey)
		path := "/console/endpoints/" + hook
		b.get(path)
		for _, n := range []string{"NaN", "inf", "-Infinity", "1e308", "1e999"} {
			b.sees(b.post(path+"/rotate", "overlap_hours", n), 400, `value="`+n+`"`, `role="alert"`)
			for _, field := range []string{"timeout", "rate", "concurrency", "attempts"} {
				b.sees(b.post("/console/endpoints", "scope", "platform", "url", r.URL+"/other", field, n), 400, `value="`+n+`"`, `value="`+r.URL+`/other"`, `role="alert"`)
				b.sees(b.post(path, "url", r.URL+"/in", field, n), 400, `value="`+n+`"`, `role="alert"`)
			}
		}
		b.get(path)
		b.sees(b.post(path+"/replay", "since", "9999-12-31T23:59:59-14:00"), 200, "31 Dec 23:59:59 UTC")
		b.sees(b.get("/console/replays"), 200, "31 Dec 23:59:59 UTC")
	})
}

// What the state of an endpoint forbids is said on its page, beside the form as it was
// sent.
func TestARefusedReplayStays(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		hook := s.hook(`{"url":"` + receivertest.New(t, nil).URL + `/in","enabled":false}`)
		b := s.signIn(adminKey)
		path := "/console/endpoints/" + hook
		b.get(path)
		b.sees(b.post(path+"/replay", "since", "2026-01-01T10:00", "status", "failed"), 409, `value="2026-01-01T10:00"`, `value="failed" selected`, `role="alert">the endpoint is disabled`)
		b.sees(b.post(path+"/delete"), 400, "Select the checkbox")
	})
}

// A form of something that was deleted meanwhile says so, and so does one that deletes it
// once more.
func TestAFormOfADeletedThing(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		w := s.world()
		b := s.signIn(adminKey)
		b.get("/console/endpoints/" + w.well + "/edit")
		s.rest("PUT", "/v1/tenants/leaving", `{}`)
		for _, path := range []string{"/v1/webhooks/" + w.well, "/sentinels/" + w.watch, "/v1/event-types/order.paid", "/v1/tenants/leaving"} {
			s.rest("DELETE", path, "")
		}
		for _, path := range []string{"/endpoints/" + w.well, "/endpoints/" + w.well + "/pause", "/endpoints/" + w.well + "/test", "/endpoints/" + w.well + "/delete", "/sentinels/" + w.watch + "/pause",
			"/sentinels/" + w.watch + "/delete", "/event-types/order.paid/delete", "/tenants/leaving/delete"} {
			b.sees(b.post("/console"+path, "sure", "yes"), 404, "No changes were made", "was deleted")
			b.get("/console/endpoints")
		}
	})
}

// Whoever goes back to a form, changes it and sends it again makes another thing; the same
// form makes one.
func TestAFormThatWasChanged(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, nil)
		b := s.signIn(adminKey)
		for _, want := range []struct {
			path string
			made int
		}{{"/one", 1}, {"/one", 1}, {"/two", 2}, {"/one", 2}, {"/two", 2}} {
			b.get("/console/endpoints/new")
			b.sees(b.post("/console/endpoints", "scope", "platform", "url", r.URL+want.path, "once", "a-form"), 200, want.path)
			if n := len(s.rest("GET", "/v1/webhooks", "")["items"].([]any)); n != want.made {
				t.Errorf("after %s: %d endpoints, want %d", want.path, n, want.made)
			}
		}
	})
}

// The overview says all of it without a script: the numbers, the chart behind a link,
// times in UTC, and the stream for pages that have one.
func TestOverviewWithoutScripts(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		w := s.world()
		b := s.signIn(adminKey)
		b.sees(b.get("/console/"), 200, `<dd><a href="/console/dead-letters">5</a></dd>`, "Needs attention", "HTTP 500", " UTC</time>",
			`<noscript><a href="/console/?chart=1&amp;window=day">Show chart</a></noscript>`, `sse-connect="/console/live"`)
		b.sees(b.get("/console/?chart=1&window=day"), 200, "<svg", "Latest p99", "View as table", `href="/console/?chart=1&amp;window=week"`)
		b.sees(b.get("/console/endpoints/"+w.failing), 200, "<noscript>", "chart=1")
		b.sees(b.get("/console/endpoints/"+w.failing+"?chart=1&window=hour"), 200, "<svg", "last hour")
	})
}
