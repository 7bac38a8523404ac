package app_test

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/apptest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func statusOf(t *testing.T, server *app.App, method, path, body string) int {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+server.Addr.String()+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+nodetest.AdminKey)
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	_ = res.Body.Close()
	return res.StatusCode
}

func TestStoppingServerAcceptsEventsUntilItsAttemptsEnd(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		cfg := config.Default()
		cfg.Listen = "127.0.0.1:0"
		cfg.Data = t.TempDir()
		cfg.Database = dsn
		cfg.DatabaseReserve = false
		cfg.AdminKey = nodetest.AdminKey
		cfg.GHCommand = "off"
		cfg.AllowNetworks = enginetest.Loopback()
		start := func() *app.App {
			server, err := app.Start(t.Context(), cfg, apptest.Seeded(t, app.Options{Log: io.Discard}))
			if err != nil {
				t.Fatal(err)
			}
			return server
		}
		publish := func(server *app.App, id string) {
			if status := statusOf(t, server, "POST", "/v1/events", `{"id":"`+id+`","type":"a.b","data":{}}`); status != http.StatusAccepted {
				t.Errorf("publishing %s returned %d, want 202", id, status)
			}
		}
		gate := make(chan struct{})
		receiver := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Gate: gate} })
		server := start()
		if _, _, err := server.Engine.CreateWebhook(t.Context(), engine.Webhook{Platform: true, URL: receiver.URL, EventTypes: []string{"a.b"}}, engine.Actor{}); err != nil {
			t.Fatal(err)
		}
		publish(server, "in-flight")
		receiver.Wait(t, 1)

		stopped := make(chan error)
		go func() { stopped <- server.Stop(context.Background()) }()
		testkit.WaitFor(t, time.Minute, "/readyz to fail", func() bool {
			return statusOf(t, server, "GET", "/readyz", "") == http.StatusServiceUnavailable
		})
		publish(server, "during-shutdown")
		for path, body := range map[string]string{
			"/v1/events/batch":     `{"events":[{"type":"c.d","data":{}}]}`,
			"/api/v1/app/acme/msg": `{"eventType":"c.d","payload":{},"application":{"name":"Acme","uid":"acme"}}`,
		} {
			if status := statusOf(t, server, "POST", path, body); status != http.StatusAccepted {
				t.Errorf("POST %s returned %d during the shutdown, want 202", path, status)
			}
		}
		close(gate)
		if err := <-stopped; err != nil {
			t.Error(err)
		}
		if n := len(receiver.Requests()); n != 1 {
			t.Errorf("the receiver got %d requests before the restart, want only the one in flight", n)
		}

		server = start()
		if id := receiver.Wait(t, 2)[1].ID(); id != "during-shutdown" {
			t.Errorf("after the restart, the receiver got %s, want the event from the shutdown", id)
		}
		if err := server.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	})
}

func TestStoppingNodeHandsItsEndpointsOver(t *testing.T) {
	const serialEndpoints = 19 // each has one home node, so some belong to the stopping one
	cfg := config.Default()
	cfg.Listen = "127.0.0.1:0"
	cfg.Data = t.TempDir()
	cfg.Database = enginetest.Database(t)
	cfg.DatabaseReserve = false
	cfg.AdminKey = nodetest.AdminKey
	cfg.GHCommand = "off"
	cfg.AllowNetworks = enginetest.Loopback()
	start := func() (*app.App, func()) {
		server, err := app.Start(t.Context(), cfg, apptest.Seeded(t, app.Options{Log: io.Discard}))
		if err != nil {
			t.Fatal(err)
		}
		stop := sync.OnceFunc(func() {
			if err := server.Stop(context.Background()); err != nil {
				t.Error(err)
			}
		})
		t.Cleanup(stop)
		return server, stop
	}
	node, stop := start()
	subscribe := func(url, eventType string) {
		w := engine.Webhook{URL: url, EventTypes: []string{eventType}, Limits: surehook.Limits{Concurrency: 1, Timeout: time.Minute}}
		if _, _, err := node.Engine.CreateWebhook(t.Context(), enginetest.Scoped(w), engine.Actor{}); err != nil {
			t.Fatal(err)
		}
	}
	publish := func(eventType string) {
		if status := statusOf(t, node, "POST", "/v1/events", `{"type":"`+eventType+`","data":{}}`); status != http.StatusAccepted {
			t.Fatalf("publishing %s returned %d, want 202", eventType, status)
		}
	}
	gate := make(chan struct{})
	defer close(gate)
	hanging := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Gate: gate} })
	healthy := receivertest.New(t, nil)
	subscribe(hanging.URL, "slow")
	for range serialEndpoints {
		subscribe(healthy.URL, "fast")
	}
	publish("slow")
	hanging.Wait(t, 1)
	start()

	go stop()
	draining := func() bool { return statusOf(t, node, "GET", "/readyz", "") == http.StatusServiceUnavailable }
	testkit.WaitFor(t, time.Minute, "/readyz to fail", draining)
	publish("fast")
	healthy.Wait(t, serialEndpoints)
	if !draining() {
		t.Error("want the deliveries to arrive while the node is still draining")
	}
	if n := len(hanging.Requests()); n != 1 {
		t.Errorf("the attempt in flight was sent %d times, want once", n)
	}
}
