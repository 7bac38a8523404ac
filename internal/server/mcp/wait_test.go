package mcp

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit"
)

func watch(t *testing.T, cs *sdk.ClientSession, subject string) (made client.Sentinel) {
	t.Helper()
	if text := call(t, cs, "sentinel_watch", watchInput{Subject: subject}, &made); text != "" {
		t.Fatal(text)
	}
	return made
}

// next calls sentinel_wait without waiting. It reads the result's text, as a model does.
func next(t *testing.T, cs *sdk.ClientSession, in waitInput) (out waitOutput) {
	t.Helper()
	if in.TimeoutSeconds == nil {
		in.TimeoutSeconds = new(0)
	}
	result, err := cs.CallTool(t.Context(), &sdk.CallToolParams{Name: "sentinel_wait", Arguments: in})
	if err != nil {
		t.Fatal(err)
	}
	text := result.Content[0].(*sdk.TextContent).Text
	if result.IsError {
		t.Fatal(text)
	}
	if len(text) > maxEventsSize+1024 {
		t.Errorf("the result has %d bytes", len(text))
	}
	if err := json.Unmarshal([]byte(text), &out); err != nil {
		t.Fatal(err)
	}
	return out
}

func (s *site) publish(t *testing.T, id, data string) {
	t.Helper()
	if _, err := s.api.Publish(t.Context(), client.Event{ID: id, Type: "build.step", Subjects: []string{"build:1"}, Data: json.RawMessage(data)}); err != nil {
		t.Error(err)
	}
}

// finish publishes the terminal event of build:1.
func (s *site) finish(t *testing.T) {
	const body = `{"specversion":"1.0","id":"last","source":"ci","type":"build.finished","subject":"build:1","terminal":true,"summary":"build 1 passed","data":{"ok":true}}`
	req, _ := http.NewRequest(http.MethodPost, s.url+"/v1/events", strings.NewReader(body))
	req.Header.Set("Content-Type", "application/cloudevents+json")
	res, err := withKey(s.key).RoundTrip(req)
	if err != nil {
		t.Error(err)
		return
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusAccepted {
		t.Errorf("publishing: %s", res.Status)
	}
}

func TestWaitReturnsEventsUntilTheyAreAcknowledged(t *testing.T) {
	both(t, func(t *testing.T, s *site, as func(string) *sdk.ClientSession) {
		cs := as(s.key)
		made := watch(t, cs, "build:1")
		empty := next(t, cs, waitInput{})
		if len(empty.Events) != 0 || empty.More || *empty.ActiveWatches != 1 {
			t.Fatalf("before any event: %+v", empty)
		}
		var publisher sync.WaitGroup
		publisher.Go(func() { s.finish(t) })
		got := next(t, cs, waitInput{Cursor: empty.Cursor, TimeoutSeconds: new(maxWaitSeconds)})
		publisher.Wait()
		if len(got.Events) != 1 || got.More || *got.ActiveWatches != 0 || got.Notice != untrustedNotice {
			t.Fatalf("after the last event: %+v", got)
		}
		ev := got.Events[0]
		if ev.SentinelID != made.ID || ev.Type != "build.finished" || ev.Subject != "build:1" || ev.Summary != "build 1 passed" || !strings.Contains(string(ev.Data), `"ok":true`) {
			t.Errorf("%+v", ev)
		}
		for _, cursor := range []string{"", empty.Cursor} {
			if again := next(t, as(s.key), waitInput{Cursor: cursor}); len(again.Events) != 1 || again.Events[0].ID != ev.ID {
				t.Errorf("after a lost response: %+v", again)
			}
		}
		for _, cursor := range []string{got.Cursor, ""} {
			if after := next(t, cs, waitInput{Cursor: cursor}); len(after.Events) != 0 {
				t.Errorf("after the acknowledgment: %+v", after)
			}
		}
	})
}

func TestWaitLosesNothingWithAnySizesAndLostResponses(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	s := newSite(t, nil)
	cs := s.stdio(t, s.key)
	watch(t, cs, "build:1")
	var want, got []string
	for i := range 40 {
		unit := []string{"a", "é", `\u0001`, "<", `\"`, "\u2028"}[random.IntN(6)]
		size := []int{10, 1000, 15_000, 30_000, 60_000}[random.IntN(5)]
		want = append(want, fmt.Sprint("step-", i))
		s.publish(t, want[i], `{"log":"`+strings.Repeat(unit, size/len(unit))+`"}`)
	}
	cursor := ""
	for len(got) < len(want) {
		out := next(t, cs, waitInput{Cursor: cursor, Limit: 1 + random.IntN(12)})
		if random.IntN(3) == 0 {
			continue // the response was lost
		}
		for _, ev := range out.Events {
			got = append(got, ev.ID)
		}
		if len(out.Events) == 0 || out.More != (len(got) < len(want)) {
			t.Fatalf("after %d events: %d new ones, and more is %v", len(got), len(out.Events), out.More)
		}
		cursor = out.Cursor
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v", got)
	}
}

func TestWaitReturnsAwkwardData(t *testing.T) {
	s := newSite(t, nil)
	cs := s.stdio(t, s.key)
	watch(t, cs, "build:1")
	cursor := ""
	for i, c := range []struct {
		data, want string
		truncated  bool
	}{
		{data: `{"id":12345678901234567890}`, want: `"id":12345678901234567890`},
		{data: `{"code":"a < b && c"}`, want: `"a < b && c"`},
		{data: `[1,2]`, want: `"value":[1,2]`},
		{data: `{"text":"\ud800"}`, want: "\"\ufffd\""},
		{data: `{"n":1e999}`, want: `"n":1e999`, truncated: true},
		{data: strings.Repeat("[", 9000) + strings.Repeat("]", 9000), want: "[[[[", truncated: true},
		{data: `{"log":"` + strings.Repeat("x", maxDataSize) + `"}`, want: `{"log":"xxx`, truncated: true},
	} {
		s.publish(t, fmt.Sprint("step-", i), c.data)
		out := next(t, cs, waitInput{Cursor: cursor})
		if len(out.Events) != 1 {
			t.Fatalf("%.40s: %+v", c.data, out)
		}
		ev := out.Events[0]
		if ev.Truncated != c.truncated || !strings.Contains(string(ev.Data)+ev.Excerpt, c.want) || ev.Summary != "build:1 build.step" {
			t.Errorf("%.40s: %.200v", c.data, fmt.Sprintf("%+v %s", ev, ev.Data))
		}
		cursor = out.Cursor
	}
}

func TestWaitUsesTheSummaryInAnEventsData(t *testing.T) {
	s := newSite(t, nil)
	cs := s.stdio(t, s.key)
	watch(t, cs, "build:1")
	s.publish(t, "short", `{"summary":"3 tests failed"}`)
	s.publish(t, "too-long", `{"summary":"`+strings.Repeat("x", 300<<10)+`"}`)
	out := next(t, cs, waitInput{})
	if len(out.Events) != 2 || out.Events[0].Summary != "3 tests failed" || !out.Events[1].Truncated {
		t.Errorf("%+v", out)
	}
}

func TestStoppingTheServerEndsAWait(t *testing.T) {
	waiting := make(chan struct{})
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		close(waiting)
		<-r.Context().Done()
	}))
	defer silent.Close()
	running, stop := context.WithCancel(t.Context())
	defer stop()
	api, err := client.New(silent.URL, "key")
	if err != nil {
		t.Fatal(err)
	}
	serverEnd, clientEnd := sdk.NewInMemoryTransports()
	server, err := newServer(running, Options{Session: "s1"}, func(*sdk.RequestExtra) (*client.Client, error) { return api, nil })
	if err != nil {
		t.Fatal(err)
	}
	if _, err := server.Connect(t.Context(), serverEnd, nil); err != nil {
		t.Fatal(err)
	}
	cs := connect(t, clientEnd)
	defer func() { _ = cs.Close() }()
	go func() {
		<-waiting
		stop()
	}()
	if text := call(t, cs, "sentinel_wait", waitInput{}, nil); !strings.Contains(text, "canceled") {
		t.Errorf("%q", text)
	}
}

func TestWaitReportsDroppedEventsAndContinues(t *testing.T) {
	s := newSite(t, func(c *config.Config) { c.InboxEvents = 2 })
	cs := s.stdio(t, s.key)
	watch(t, cs, "build:1")
	cursor := next(t, cs, waitInput{}).Cursor
	for i := range 5 {
		s.publish(t, fmt.Sprint("step-", i), `{}`)
	}
	testkit.WaitFor(t, time.Minute, "the inbox to be trimmed", func() bool {
		session, err := s.api.Session(t.Context(), "s1")
		return err == nil && session.Inbox.Dropped == 3
	})
	if out := next(t, cs, waitInput{Cursor: cursor}); out.Dropped != 3 || len(out.Events) != 2 || out.Events[0].ID != "step-3" {
		t.Errorf("%+v", out)
	}
}

// An agent stops when no watch is active and no event is waiting, so both must be true at once.
func TestWaitReportsAFinalEventThatArrivesDuringTheCall(t *testing.T) {
	s := newSite(t, nil)
	target, _ := url.Parse(s.url)
	forward := httputil.NewSingleHostReverseProxy(target)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && r.URL.Path == "/sentinels" {
			s.finish(t)
		}
		forward.ServeHTTP(w, r)
	}))
	defer proxy.Close()
	proxied := *s
	proxied.url = proxy.URL
	cs := proxied.stdio(t, s.key)
	watch(t, cs, "build:1")
	if out := next(t, cs, waitInput{}); len(out.Events) != 0 || *out.ActiveWatches != 0 || !out.More {
		t.Errorf("%+v", out)
	}
}

func TestWaitStaysInTheKeysScope(t *testing.T) {
	s := newSite(t, nil)
	tenant := s.stdio(t, s.newKey(t, "acme", "webhooks:manage", "events:pull"))
	watch(t, tenant, "build:1")
	if _, err := s.api.Publish(t.Context(), client.Event{Type: "build.step", TenantID: "acme", Subjects: []string{"build:1"}, Data: json.RawMessage(`{}`)}); err != nil {
		t.Fatal(err)
	}
	if out := next(t, s.stdio(t, s.key), waitInput{}); len(out.Events) != 0 || *out.ActiveWatches != 0 {
		t.Errorf("the platform's session of the same name: %+v", out)
	}
	if out := next(t, tenant, waitInput{}); len(out.Events) != 1 || out.ActiveWatches != nil {
		t.Errorf("a key without read: %+v", out)
	}
	reader := s.stdio(t, s.newKey(t, "acme", "read"))
	if text := call(t, reader, "sentinel_wait", waitInput{}, nil); !strings.HasPrefix(text, "permission_denied: ") {
		t.Errorf("a key without events:pull: %q", text)
	}
}

func TestWatchReopensTheDefaultSession(t *testing.T) {
	s := newSite(t, nil)
	cs := s.stdio(t, s.key)
	watch(t, cs, "build:1")
	if err := s.api.CloseSession(t.Context(), "s1"); err != nil {
		t.Fatal(err)
	}
	if text := call(t, cs, "sentinel_wait", waitInput{}, nil); text != errSessionNotAlive.Error() {
		t.Errorf("waiting in an ended session: %q", text)
	}
	watch(t, cs, "build:1")
	s.publish(t, "step", `{}`)
	watch(t, cs, "build:2") // keeps an open session as it is
	if out := next(t, cs, waitInput{}); len(out.Events) != 1 || *out.ActiveWatches != 2 {
		t.Errorf("%+v", out)
	}
}
