package sviximport_test

import (
	"strings"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func withPassword(url string) string { return strings.Replace(url, "://", "://user:planted@", 1) }

func TestImportPausesIncompleteEndpointsAndKeepsRepairs(t *testing.T) {
	t.Parallel()
	from, to, r := startSvix(t), startSurehook(t), receivertest.New(t, nil)
	plain := from.endpoint(withPassword(r.URL)+"#part", secret, object{"X-Team": "planted"})
	hidden := from.endpoint(r.URL, secret, nil, "Authorization")
	ed25519 := from.endpoint(r.URL, "whpk_AAAA", nil)
	refused := from.endpoint(strings.Replace(withPassword(r.URL), "http", "ftp", 1), secret, nil)
	transformed := from.endpoint(r.URL, secret, nil)
	path := from.app + "/endpoint/"
	from.items[path+transformed+"/transformation"] = object{"enabled": true}
	from.faults[from.app+"/endpoint"] = []int{429, 503}
	want := map[string]string{hidden: "paused: the value of its header Authorization", ed25519: "paused: its ed25519",
		refused: "not_copied: the destination rejects its URL", transformed: "paused: its JavaScript"}

	problems(t, to.importFrom(from.server, 1, "--dry-run"), want)
	equal(t, to.get("/api/v1/app", "data.#")+to.get("/api/v1/event-type?include_archived=true", "data.#"), "00")
	problems(t, to.importFrom(from.server, 1), want)
	equal(t, to.get("/api/v1/event-type/old", "[archived,featureFlags,schemas]"), `[true,["beta"],{"1":{"type":"object"}}]`)
	equal(t, to.get(from.app, "[uid,throttleRate,metadata]"), `["acme",500,{"a":"b"}]`)
	equal(t, to.get(path+plain+"/secret", "key"), secret)
	equal(t, to.get(path+ed25519+"/secret", "key")[:5], "whpk_")
	for _, id := range []string{hidden, ed25519, transformed} {
		equal(t, to.get("/v1/webhooks/"+id, "paused"), "true")
	}
	to.call("POST", from.app+"/msg", `{"eventType":"expunged","payload":{}}`)
	first := r.Wait(t, 1)[0]
	equal(t, first.Get("X-Team")+" "+first.Get("Authorization"), "planted Basic dXNlcjpwbGFudGVk")

	to.call("PATCH", path+hidden+"/headers", `{"headers":{"authorization":"repaired"}}`)
	to.call("PATCH", "/v1/webhooks/"+hidden, `{"paused":false}`)
	equal(t, r.Wait(t, 2)[1].Get("Authorization"), "repaired")
	to.call("PATCH", path+plain, `{"description":"edited"}`)
	to.call("POST", path+plain+"/secret/rotate", `{}`)
	to.call("DELETE", path+transformed, "")
	delete(want, hidden)
	want[plain], want[transformed] = "differs: the destination keeps its own description, secret\n", "deleted there"
	problems(t, to.importAsPredicted(from.server, 1), want)
	equal(t, to.get(path+plain, "description"), "edited")
}

func TestRejectedFieldsDoNotLoseTheEndpoint(t *testing.T) {
	t.Parallel()
	from, to, r := startSvix(t), startSurehook(t), receivertest.New(t, nil)
	reserved := from.endpoint(r.URL, secret, object{"webhook-id": "planted", "x-team": "a"})
	short := from.endpoint(r.URL, "whsec_plantedA", nil)
	verbose := from.endpoint(r.URL, secret, nil)
	from.lists[from.app+"/endpoint"][2]["description"] = strings.Repeat("long", 5000)
	problems(t, to.importAsPredicted(from.server, 1), map[string]string{verbose: "differs: the destination rejects its description",
		reserved: "paused: its header webhook-id", short: "paused: the destination rejects its secret"})
	equal(t, to.get(from.app+"/endpoint/"+reserved+"/headers", "headers.@values"), `["a"]`)
	for id, paused := range map[string]string{reserved: "true", short: "true", verbose: "false"} {
		equal(t, to.get("/v1/webhooks/"+id, "paused"), paused)
	}
}

func TestUndeliveredMessagesAreSentOnceAcrossRuns(t *testing.T) {
	t.Parallel()
	from, to, r := startSvix(t), startSurehook(t), receivertest.New(t, nil)
	a, b, held := from.endpoint(r.URL, secret, nil), from.endpoint(r.URL, secret, nil), from.endpoint(r.URL, secret, nil, "x-api-key")
	bodies := map[string]string{}
	for i, payload := range []string{`{"a":"<é>","n":12345678901234567890}`, `[1]`, `{"expired":true,"id":1}`, `{}`} {
		bodies[from.message(payload, time.Duration(i)*70*day, map[string]int{a: 3 - min(i, 1), b: 0, held: 2})] = payload
	}
	expired := from.message(`{"expired":true}`, day, map[string]int{a: 2})
	resent := from.message(`{}`, day, map[string]int{a: 2})
	from.lists[from.app+"/attempt/msg/"+resent] = []object{{"endpointId": a, "status": 0}}
	from.faults[from.app+"/msg/"+expired] = []int{401}

	to.importFrom(from.server, 1)
	equal(t, gjson.Get(to.importFrom(from.server, 1, "--undelivered", "--dry-run", "--since", "1h"), "messages.copied").Int(), 1)
	equal(t, to.get(from.app+"/msg", "data.#"), "0")
	equal(t, gjson.Get(to.importFrom(from.server, 4, "--undelivered"), "finished").Raw, "false")
	to.importFrom(from.server, 1, "--undelivered")
	for _, request := range r.Wait(t, 4) {
		equal(t, string(request.Body), bodies[request.Get("svix-id")])
	}
	report := to.importFrom(from.server, 1, "--undelivered")
	problems(t, report, map[string]string{expired: "not_copied: its payload", held: "paused"})
	equal(t, gjson.Get(report, "messages").Raw, `{"copied":0,"existing":4,"not_copied":1}`)
	for id := range bodies {
		equal(t, to.get(from.app+"/msg/e."+id+"/endpoint", "data.#"), "2")
	}
	equal(t, len(r.Requests()), 4)
}

func TestImportFromSurehook(t *testing.T) {
	t.Parallel()
	from, to := startSurehook(t), startSurehook(t)
	r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 500} })
	const app = "/api/v1/app/acme"
	from.call("POST", "/api/v1/event-type", `{"name":"paid","description":"Paid"}`)
	from.call("POST", "/api/v1/app", `{"name":"Acme","uid":"acme"}`)
	from.call("POST", app+"/endpoint", `{"uid":"on","url":"`+r.URL+`","eventTypes":["paid"],"channels":["eu"],"throttleRate":9,"headers":{"x-a":"b"}}`)
	from.call("POST", app+"/endpoint", `{"uid":"off","url":"`+r.URL+`","disabled":true}`)
	from.call("POST", app+"/msg", `{"eventType":"paid","eventId":"one","channels":["eu"],"tags":["t"],"payload":{"n":1}}`)
	attempted := func(s server) {
		testkit.WaitFor(t, time.Minute, "an attempt", func() bool { return s.get(app+"/attempt/msg/one", "data.#") != "0" })
	}
	attempted(from)
	for range 2 {
		to.importFrom(from, 0, "--undelivered", "--json=false")
	}
	attempted(to)
	for _, path := range []string{"", "/endpoint/on", "/endpoint/off", "/endpoint/on/secret", "/endpoint/on/headers", "/msg/one"} {
		const kept = "[id,createdAt,url,eventTypes,channels,throttleRate,disabled,key,headers,payload,tags]"
		equal(t, to.get(app+path, kept), from.get(app+path, kept))
	}

	sealed := from.call("POST", app+"/endpoint", `{"url":"`+withPassword(r.URL)+`"}`).Get("id").Str
	from.call("DELETE", app+"/endpoint/off", "")
	here := to.call("POST", "/api/v1/app", `{"name":"Here","uid":"taken"}`).Get("id").Str
	taken := from.call("POST", "/api/v1/app", `{"name":"There","uid":"taken"}`).Get("id").Str
	from.call("PUT", "/v1/tenants/native", `{}`)
	problems(t, to.importFrom(from, 1), map[string]string{"native": "not created through the Svix API", sealed: "paused: its receiver credentials",
		taken: "delete that empty application", here: "only at the destination", to.get(app+"/endpoint/off", "id"): "only at the destination"})
}

func TestBadInputChangesNothing(t *testing.T) {
	t.Parallel()
	from, to := startSvix(t), startSurehook(t)
	from.faults["/api/v1/app"] = []int{307, 200}
	for _, c := range []struct {
		url, token, message string
		code                int
	}{
		{from.url, from.token, "redirects are not followed", 1},
		{from.url + "/api/v1/", "Token (Bearer): " + from.token, "not in the format", 1},
		{from.url, "planted.other", "the source responded with 401", 4},
		{from.url, `"planted"`, "only the token", 2},
		{withPassword(from.url), from.token, "must not contain credentials", 2},
		{strings.TrimPrefix(from.url, "http://"), from.token, "must start with http", 2},
	} {
		if out := to.importFrom(server{t, c.url, c.token}, c.code); !strings.Contains(out, c.message) {
			t.Errorf("got %q, want %q", out, c.message)
		}
	}
	equal(t, to.get("/api/v1/app", "data.#"), "0")
}

func TestAScheduledMessageKeepsItsTime(t *testing.T) {
	t.Parallel()
	from, to := startSvix(t), startSurehook(t)
	id := from.message(`{}`, day, map[string]int{from.endpoint(receivertest.New(t, nil).URL, secret, nil): 1})
	at := time.Now().Add(day).Truncate(time.Second)
	from.items[from.app+"/msg/"+id]["deliverAt"] = at
	to.importFrom(from.server, 0, "--undelivered")
	equal(t, to.call("GET", from.app+"/msg/"+id, "").Get("deliverAt").Time().Unix(), at.Unix())
}
