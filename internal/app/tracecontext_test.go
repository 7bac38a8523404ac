package app_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/apptest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const (
	traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	tracedEvent = `{"type":"order.paid","tenant_id":"acme","data":{}}`
)

// tracedServer has the tenant acme, with one endpoint.
type tracedServer struct {
	*app.App
	t        *testing.T
	store    storage.Store
	receiver *receivertest.Receiver
}

func startTraced(t *testing.T, dsn string, carry bool, endpointHeaders string) *tracedServer {
	s := &tracedServer{t: t, receiver: receivertest.New(t, nil)}
	cfg := config.Default()
	cfg.Database, cfg.CarryTraceparent, cfg.SvixAPI = dsn, carry, true
	cfg.AllowNetworks = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	s.App = apptest.Start(t, cfg, app.Options{Log: io.Discard, Engine: func(o *engine.Options) { s.store = o.Store.(storage.Store) }})
	s.post("/api/v1/app", `{"name":"Acme","uid":"acme"}`, nil)
	s.post("/v1/webhooks", fmt.Sprintf(`{"platform":true,"url":%q,"headers":%s}`, s.receiver.URL, endpointHeaders), nil)
	return s
}

// post returns the ID in the response.
func (s *tracedServer) post(path, body string, header http.Header) string {
	s.t.Helper()
	req, err := http.NewRequestWithContext(s.t.Context(), http.MethodPost, "http://"+s.Addr.String()+path, strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	req.Header = http.Header{"Authorization": {"Bearer " + s.AdminKey}, "Content-Type": {"application/json"}}
	for name, values := range header {
		req.Header[name] = values
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	var created struct{ ID string }
	if err != nil || resp.StatusCode > 299 || json.Unmarshal(text, &created) != nil {
		s.t.Fatalf("%s: %d %s %v", path, resp.StatusCode, text, err)
	}
	return created.ID
}

// publish checks the trace context of the resulting delivery, and returns the ID in the response.
func (s *tracedServer) publish(path, body string, header http.Header, wantParent, wantState string) string {
	s.t.Helper()
	before := len(s.receiver.Requests())
	id := s.post(path, body, header)
	got := s.receiver.Wait(s.t, before+1)[before]
	if got.Get("traceparent") != wantParent || got.Get("tracestate") != wantState {
		s.t.Errorf("%s with %v: delivered traceparent %q and tracestate %q", path, header, got.Get("traceparent"), got.Get("tracestate"))
	}
	return id
}

func (s *tracedServer) stored(id string) *surehook.Event {
	s.t.Helper()
	ev, err := s.store.Event(s.t.Context(), nil, id)
	if err != nil {
		s.t.Fatal(err)
	}
	return ev
}

func traced() http.Header {
	return http.Header{"Traceparent": {traceparent}, "Tracestate": {"a=1", "b=2"}}
}

func TestEveryPublishRouteCarriesTheTraceContext(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := startTraced(t, dsn, true, "{}")
		id := s.publish("/v1/events", tracedEvent, traced(), traceparent, "a=1,b=2")
		if ev := s.stored(id); ev.TraceState != "a=1,b=2" || ev.Headers != nil {
			t.Errorf("stored the tracestate %q and the headers %v", ev.TraceState, ev.Headers)
		}
		id = s.publish("/v1/events", `{"type":"order.paid","data":{},"headers":{"X-Shop":"1"}}`, traced(), traceparent, "a=1,b=2")
		if ev := s.stored(id); ev.TraceState != "a=1,b=2" || len(ev.Headers) != 1 {
			t.Errorf("stored the tracestate %q and the headers %v", ev.TraceState, ev.Headers)
		}
		s.publish("/v1/events/batch", `{"events":[`+tracedEvent+`]}`, traced(), traceparent, "a=1,b=2")
		s.publish("/api/v1/app/acme/msg", `{"eventType":"order.paid","payload":{}}`, traced(), traceparent, "a=1,b=2")
		s.publish("/v1/events", `{"specversion":"1.0","id":"1","source":"shop","type":"order.paid","data":{},"traceparent":"`+traceparent+`","tracestate":"c=3"}`,
			http.Header{"Content-Type": {"application/cloudevents+json"}, "Tracestate": {"a=1"}}, traceparent, "c=3")
		s.publish("/v1/events", tracedEvent, http.Header{"Traceparent": {traceparent}, "Tracestate": {"invalid"}}, traceparent, "")
		s.publish("/v1/events", tracedEvent, http.Header{"Traceparent": {"invalid"}, "Tracestate": {"a=1"}}, "", "")
	})
}

func TestTracestateIsNotKeptUnlessItIsCarried(t *testing.T) {
	s := startTraced(t, "", false, "{}")
	if ev := s.stored(s.publish("/v1/events", tracedEvent, traced(), "", "")); ev.Trace != traceparent || ev.TraceState != "" {
		t.Errorf("stored %q and %q", ev.Trace, ev.TraceState)
	}
}

func TestAnEndpointsOwnTracestateReplacesThePublishers(t *testing.T) {
	s := startTraced(t, "", true, `{"Tracestate":"own=1"}`)
	s.publish("/v1/events", tracedEvent, traced(), traceparent, "own=1")
	if got := fmt.Sprint(s.receiver.Requests()[0]); strings.Contains(got, "a=1") {
		t.Errorf("the request has both: %s", got)
	}
}
