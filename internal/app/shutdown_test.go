package app_test

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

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
		if _, _, err := server.Engine.CreateWebhook(t.Context(), engine.Webhook{URL: receiver.URL}, engine.Actor{}); err != nil {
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
