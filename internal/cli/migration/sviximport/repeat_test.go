package sviximport_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/golang-jwt/jwt/v5"
	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// importAsPredicted makes a dry run and a real run. The dry run must change nothing, and give the same report.
func (s server) importAsPredicted(source server, code int, flags ...string) string {
	s.t.Helper()
	state := func() string {
		return s.get("/api/v1/event-type?include_archived=true", "data") + s.get("/v1/webhooks", "items.#.[id,updated_at]") + s.get("/api/v1/app", "data")
	}
	before := state()
	prediction := s.importFrom(source, code, append(flags, "--dry-run")...)
	equal(s.t, state(), before)
	report := s.importFrom(source, code, flags...)
	equal(s.t, strings.Replace(prediction, `"dry_run":true`, `"dry_run":false`, 1), report)
	return report
}

func TestTheDryRunFindsEveryRejection(t *testing.T) {
	t.Parallel()
	from, to, r := startSvix(t), startSurehook(t), receivertest.New(t, nil)
	token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{"sub": "org_shop"}).SignedString([]byte("key"))
	equal(t, err, nil)
	from.token = token
	withField := func(name string, value any) string {
		id := from.endpoint(r.URL, secret, nil)
		list := from.lists[from.app+"/endpoint"]
		list[len(list)-1][name] = value
		return id
	}
	var types []string
	manyHeaders := object{}
	for i := range 2001 {
		types = append(types, fmt.Sprint("type", i))
		manyHeaders[fmt.Sprintf("x-%02d", i%21)] = "planted"
	}
	from.endpoint(r.URL, secret, object{"Webhook-Secret": "planted"})
	withField("filterTypes", types[:230])
	limited := withField("rateLimit", 1)
	want := map[string]string{}
	want[withField("filterTypes", types)] = "not_copied: the destination rejects its filterTypes"
	want[withField("metadata", object{"": "x"})] = "differs: the destination rejects its metadata"
	want[from.endpoint(r.URL, secret, manyHeaders)] = "paused: its header x-20"
	want[from.endpoint(r.URL, secret, object{"traceparent": "planted"})] = "paused: its header traceparent"
	want[from.endpoint("http://127.0.0.2/", secret, nil)] = "--allow-http"
	from.lists["/api/v1/event-type"][0]["schemas"] = object{"1": "text"}
	want["old"] = "differs: the destination rejects its schemas"

	report := to.importAsPredicted(from.server, 1)
	problems(t, report, want)
	equal(t, gjson.Get(report, "endpoints").Raw, `{"copied":6,"existing":0,"not_copied":2}`)
	equal(t, gjson.Get(report, "rate_limited.#.[id,application_name,host]").Raw, `[["`+limited+`","acme","127.0.0.1"]]`)
	text := to.importFrom(from.server, 1, "--json=false")
	for _, part := range []string{`("acme", 127.0.0.1)`, "Endpoints with a rate limit: 1.", `--svix-org "org_shop"`} {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not in:\n%s", part, text)
		}
	}
}

func TestUpdateAppliesTheSourcesChanges(t *testing.T) {
	t.Parallel()
	from, to, r := startSurehook(t), startSurehook(t), receivertest.New(t, nil)
	const endpoint = "/api/v1/app/b/endpoint/e"
	from.call("POST", "/api/v1/event-type", `{"name":"paid","description":"old"}`)
	a := from.call("POST", "/api/v1/app", `{"name":"A","uid":"a"}`).Get("id").Str
	b := from.call("POST", "/api/v1/app", `{"name":"B","uid":"b"}`).Get("id").Str
	from.call("POST", "/api/v1/app/a/endpoint", `{"uid":"e","url":"`+r.URL+`","channels":["x"],"headers":{"X-Old":"1","X-Kept":"2","X-Changed":"3"}}`)
	to.importAsPredicted(from, 0)

	from.call("PATCH", "/api/v1/app/"+b, `{"uid":null}`)
	from.call("PATCH", "/api/v1/app/"+a, `{"uid":"b","name":"Renamed"}`)
	from.call("PATCH", "/api/v1/app/"+b, `{"uid":"a"}`)
	from.call("PATCH", endpoint, `{"url":"`+r.URL+`/moved","channels":null,"filterTypes":["paid"],"rateLimit":5}`)
	from.call("PATCH", endpoint+"/headers", `{"headers":{"X-Old":null,"X-Changed":"planted","X-New":"5"}}`)
	from.call("POST", endpoint+"/secret/rotate", `{"key":"`+secret+`"}`)
	from.call("PATCH", "/api/v1/event-type/paid", `{"description":"new","archived":true}`)

	equal(t, gjson.Get(to.importAsPredicted(from, 1), "changes").Raw, "[]")
	report := to.importAsPredicted(from, 0, "--update")
	equal(t, gjson.Get(report, "[event_types.updated,applications.updated,endpoints.updated]").Raw, "[1,2,1]")
	for _, path := range []string{"/api/v1/app/a", "/api/v1/app/b", "/api/v1/event-type/paid", endpoint, endpoint + "/secret", endpoint + "/headers"} {
		const kept = "[id,name,description,archived,url,eventTypes,channels,throttleRate,key,headers]"
		equal(t, to.get(path, kept), from.get(path, kept))
	}
	equal(t, gjson.Get(to.importAsPredicted(from, 0, "--update"), "changes").Raw, "[]")
}

func TestUpdateKeepsRepairsAndPauses(t *testing.T) {
	t.Parallel()
	from, to, r := startSvix(t), startSurehook(t), receivertest.New(t, nil)
	id := from.endpoint(withPassword(r.URL), secret, nil, "Authorization")
	path := from.app + "/endpoint/" + id
	to.importFrom(from.server, 1)
	to.call("PATCH", path+"/headers", `{"headers":{"Authorization":"repaired"}}`)
	to.call("PATCH", path, `{"disabled":true}`)
	problems(t, to.importAsPredicted(from.server, 1, "--update"), map[string]string{id: "paused: it has not been resumed"})
	equal(t, to.get(path, "[disabled,surehookPaused]"), "[false,true]")
	to.call("PATCH", path, `{"disabled":false}`)
	to.importAsPredicted(from.server, 0, "--update")
	to.call("POST", from.app+"/msg", `{"eventType":"old","payload":{}}`)
	equal(t, r.Wait(t, 1)[0].Get("Authorization"), "repaired")
}

func TestARepeatedImportFindsDeletedApplications(t *testing.T) {
	t.Parallel()
	from, to, r := startSurehook(t), startSurehook(t), receivertest.New(t, nil)
	create := func(s server, uid string) string {
		return s.call("POST", "/api/v1/app", `{"name":"n","uid":"`+uid+`"}`).Get("id").Str
	}
	addEndpoint := func(uid string) string {
		return from.call("POST", "/api/v1/app/"+uid+"/endpoint", `{"url":"`+r.URL+`"}`).Get("id").Str
	}
	create(from, "kept")
	dropped := addEndpoint("kept")
	there := create(from, "there")
	here := create(from, "here")
	to.importFrom(from, 0)
	from.call("DELETE", "/api/v1/app/kept/endpoint/"+dropped, "")
	from.call("DELETE", "/api/v1/app/there", "")
	to.call("DELETE", "/api/v1/app/here", "")
	late := create(from, "late")
	lateEndpoint := addEndpoint("late")
	empty := create(to, "late")
	to.call("PUT", "/v1/tenants/native", `{}`)

	const leftover = "only at the destination"
	problems(t, to.importAsPredicted(from, 1), map[string]string{there: leftover, empty: leftover, dropped: leftover,
		here: "deleted there", late: "DELETE /api/v1/app/" + empty, lateEndpoint: "its application was not copied"})
	if out := to.importFrom(startSvix(t).server, 1, "--prune"); !strings.Contains(out, "would delete every application") {
		t.Fatal(out)
	}
	report := to.importAsPredicted(from, 1, "--prune")
	problems(t, report, map[string]string{here: "deleted there"})
	equal(t, gjson.Get(report, "changes.#.result").Raw, `["deleted","deleted","deleted"]`)
	equal(t, to.get("/api/v1/app", "data.#.uid"), `["kept","late",null]`)
	equal(t, to.get("/api/v1/app/late/endpoint", "data.0.id"), lateEndpoint)
}
