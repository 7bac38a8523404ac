package integrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// job is one call of a client. With several events, it is a batch.
type job struct {
	URL      string         `json:"url"`
	Key      string         `json:"key"`
	RetryFor int            `json:"retry_for"` // in seconds; 0 for the default
	Events   []client.Event `json:"events"`
}

type outcome struct {
	Failed  bool // the call returned or raised an error
	Results []result
}

type result struct {
	ID, Code, Field string
	Duplicate       bool
}

// failure is a case that every client must handle in the same way.
type failure struct {
	name     string
	data     []string // of each event; by default, one valid event
	faults   []fault
	retryFor int
	key      string
	quota    bool // of one event
	refused  bool // nothing listens at the URL
	crash    bool // the server is killed before its first response is passed on, and started again

	want     []result // without IDs
	requests int      // 0 for any number
	stored   int
	minPause time.Duration // before the second request
}

const valid, invalid = `{"order":"A-17"}`, `{"order":17}`

var (
	accepted   = result{}
	duplicate  = result{Duplicate: true}
	noResponse = result{Code: "connection_failed"}
	unexpected = result{Code: "unexpected_response"}
	badGateway = respond(http.StatusBadGateway, "<h1>Bad Gateway</h1>")
)

func times(n int, f fault) []fault { return slices.Repeat([]fault{f}, n) }

var failures = []failure{
	{name: "a lost response", faults: times(1, loseResponse), want: []result{duplicate}, requests: 2, stored: 1},
	{name: "half a response", faults: times(1, cutResponse), want: []result{duplicate}, requests: 2, stored: 1},
	{name: "no response", faults: times(1, hang), want: []result{accepted}, requests: 2, stored: 1},
	{name: "a crash", crash: true, retryFor: 180, want: []result{duplicate}, stored: 1},
	{name: "a long restart", faults: times(8, dropConnection), want: []result{accepted}, requests: 9, stored: 1},
	{name: "gateway errors", faults: []fault{badGateway, respond(504, `{"code":7}`), respond(408, ""), respond(429, "null")}, want: []result{accepted}, requests: 5, stored: 1},
	{name: "server errors", faults: []fault{problem(500, "internal", ""), problem(503, "stopping", "soon")}, want: []result{accepted}, requests: 3, stored: 1},
	{name: "Retry-After in seconds", faults: times(1, problem(429, "rate_limited", "11")), want: []result{accepted}, requests: 2, stored: 1, minPause: 11 * time.Second},
	{name: "Retry-After as a date", faults: times(1, retryAtDate), want: []result{accepted}, requests: 2, stored: 1, minPause: 2 * time.Second},
	{name: "Retry-After beyond the deadline", faults: times(1, problem(429, "rate_limited", "31")), want: []result{{Code: "rate_limited"}}, requests: 1},
	{name: "a quota just before midnight", faults: times(1, problem(429, "tenant_quota", "1")), want: []result{{Code: "tenant_quota"}}, requests: 1},
	{name: "a lost response uses up the quota", quota: true, faults: times(1, loseResponse), want: []result{duplicate}, requests: 2, stored: 1},
	{name: "a refused connection", refused: true, retryFor: 1, want: []result{noResponse}},
	{name: "every response is lost", faults: times(99, loseResponse), retryFor: 1, want: []result{noResponse}, stored: 1},
	{name: "a lasting gateway error", faults: times(99, badGateway), retryFor: 1, want: []result{unexpected}},
	{name: "a wrong key", key: "shk_wrong", want: []result{{Code: "unauthorized"}}, requests: 1},
	{name: "data against the schema", data: []string{invalid}, want: []result{{Code: "invalid_request", Field: "data.order"}}, requests: 1},
	{name: "a login page", faults: times(1, respond(200, "<html>Sign in")), want: []result{unexpected}, requests: 1},
	{name: "an empty success", faults: times(1, respond(202, "")), want: []result{unexpected}, requests: 1},
	{name: "a redirect", faults: times(1, respond(301, "", "Location", "/v1/events")), want: []result{unexpected}},

	{name: "a batch's lost response", data: []string{valid, valid}, faults: times(1, loseResponse), want: []result{duplicate, duplicate}, requests: 2, stored: 2},
	{name: "a batch with a refused event", data: []string{valid, invalid, valid},
		want: []result{accepted, {Code: "invalid_request", Field: "events[1].data.order"}, accepted}, requests: 1, stored: 2},
	{name: "a batch over the quota", data: []string{valid, valid}, quota: true, want: []result{accepted, {Code: "tenant_quota"}}, requests: 1, stored: 1},
	{name: "a batch without results", data: []string{valid, valid}, faults: times(1, respond(202, `{"results":[]}`)), want: []result{unexpected, unexpected}, requests: 1},
	{name: "a batch whose every response is lost", data: []string{valid, valid}, faults: times(99, loseResponse), retryFor: 1, want: []result{noResponse, noResponse}, stored: 2},
}

func TestEveryClientHandlesEveryFailure(t *testing.T) {
	testkit.Needs(t, "Python and Node.js")
	for name, run := range map[string]func(*testing.T, []job) []outcome{
		"Go":           publishWithGo,
		"Python":       func(t *testing.T, jobs []job) []outcome { return exchange[outcome](t, "publish.py", jobs, "sync") },
		"async Python": func(t *testing.T, jobs []job) []outcome { return exchange[outcome](t, "publish.py", jobs, "async") },
		"TypeScript":   func(t *testing.T, jobs []job) []outcome { return exchange[outcome](t, "publish.mjs", jobs) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			node := startNode(t, pgserver.Database(t))
			node.Call(http.MethodPut, "/v1/event-types/order.paid", `{"validate":true,"schema":{"properties":{"order":{"type":"string"}}}}`)
			var trials []trial
			var jobs []job
			for i, f := range failures {
				trials = append(trials, f.prepare(t, node, fmt.Sprint("tenant-", i)))
				jobs = append(jobs, trials[i].job)
			}
			for i, got := range run(t, jobs) {
				t.Run(failures[i].name, func(t *testing.T) { failures[i].verify(t, trials[i], got) })
			}
		})
	}
}

// trial is a failure's own tenant and proxy.
type trial struct {
	job    job
	node   *nodetest.Node
	proxy  *proxy
	tenant string
}

func (f failure) prepare(t *testing.T, node *nodetest.Node, tenant string) trial {
	t.Helper()
	if f.crash {
		node = startNode(t, "")
		f.faults = times(1, func(_ http.ResponseWriter, r *http.Request, server http.Handler) {
			server.ServeHTTP(httptest.NewRecorder(), r)
			node.Kill()
			node.Launch()
			panic(http.ErrAbortHandler)
		})
	}
	if f.quota {
		node.Call(http.MethodPut, "/v1/tenants/"+tenant, `{"quota":{"events_per_day":1}}`)
	}
	proxy := startProxy(t, "http://"+node.Addr, f.faults)
	j := job{URL: proxy.url, Key: cmp.Or(f.key, nodetest.AdminKey), RetryFor: f.retryFor}
	if f.refused {
		j.URL = "http://" + testkit.FreeAddr(t)
	}
	if f.data == nil {
		f.data = []string{valid}
	}
	for _, data := range f.data {
		j.Events = append(j.Events, client.Event{Type: "order.paid", TenantID: tenant, Data: []byte(data)})
	}
	return trial{job: j, node: node, proxy: proxy, tenant: tenant}
}

func (f failure) verify(t *testing.T, tried trial, got outcome) {
	var ids []string
	for i := range got.Results {
		ids = append(ids, got.Results[i].ID)
		got.Results[i].ID = ""
	}
	if slices.Contains(ids, "") {
		t.Errorf("the IDs are %q, want one for each event", ids)
	}
	if !slices.Equal(got.Results, f.want) {
		t.Errorf("the results are %+v, want %+v", got.Results, f.want)
	}
	if want := slices.ContainsFunc(f.want, func(r result) bool { return r.Code != "" }); got.Failed != want {
		t.Errorf("the call failed: %t, want %t", got.Failed, want)
	}
	stored := tried.node.Call(http.MethodGet, "/v1/events?type=order.paid&tenant_id="+tried.tenant, "").Get("items.#.id").Array()
	if len(stored) != f.stored {
		t.Errorf("the server has %d events, want %d", len(stored), f.stored)
	}
	for _, id := range stored {
		if !slices.Contains(ids, id.Str) {
			t.Errorf("the server has the event %s, but the caller knows only %q", id, ids)
		}
	}
	requests := tried.proxy.seen()
	if f.requests > 0 && len(requests) != f.requests {
		t.Fatalf("the client sent %d requests, want %d", len(requests), f.requests)
	}
	if f.minPause > 0 && requests[1].Sub(requests[0]) < f.minPause {
		t.Errorf("the retry came after %v, want at least %v", requests[1].Sub(requests[0]), f.minPause)
	}
}

func publishWithGo(t *testing.T, jobs []job) []outcome {
	outcomes := make([]outcome, len(jobs))
	var calls sync.WaitGroup
	for i, j := range jobs {
		c, err := client.New(j.URL, j.Key)
		check(t, err)
		if j.RetryFor > 0 {
			c = c.WithPublishRetries(time.Duration(j.RetryFor) * time.Second)
		}
		calls.Go(func() { outcomes[i] = goOutcome(t.Context(), c, j.Events) })
	}
	calls.Wait()
	return outcomes
}

func goOutcome(ctx context.Context, c *client.Client, events []client.Event) outcome {
	if len(events) == 1 {
		receipt, err := c.Publish(ctx, events[0])
		return outcome{Failed: err != nil, Results: []result{goResult(receipt, err)}}
	}
	results, err := c.PublishAll(ctx, events)
	got := outcome{Failed: err != nil}
	for _, r := range results {
		var refusal error
		if r.Error != nil {
			refusal = &client.Problem{EventID: r.ID, Code: r.Error.Code, Errors: r.Error.Errors}
		}
		got.Results = append(got.Results, goResult(r.Receipt, refusal))
	}
	return got
}

func goResult(receipt client.Receipt, err error) result {
	if e, ok := errors.AsType[*client.ReachError](err); ok {
		return result{ID: e.EventID, Code: noResponse.Code}
	}
	if e, ok := errors.AsType[*client.AnswerError](err); ok {
		return result{ID: e.EventID, Code: unexpected.Code}
	}
	p, ok := errors.AsType[*client.Problem](err)
	if !ok {
		return result{ID: receipt.ID, Duplicate: receipt.Duplicate}
	}
	got := result{ID: p.EventID, Code: cmp.Or(p.Code, unexpected.Code)}
	if len(p.Errors) > 0 {
		got.Field = p.Errors[0].Path
	}
	return got
}
