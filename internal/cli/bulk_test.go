package cli_test

import (
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/testkit/clitest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestEventsAreCanceledAndErasedByAnyNumberOfIDs(t *testing.T) {
	e := enginetest.Start(t, engine.Options{AllowNetworks: enginetest.Loopback()})
	if _, _, err := api.EnsureAdminKey(t.Context(), e, clitest.AdminKey); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(api.New(api.Options{Engine: e}))
	t.Cleanup(server.Close)
	paused := engine.Webhook{URL: server.URL, Platform: true, Limits: surehook.Limits{Paused: true}}
	if _, _, err := e.CreateWebhook(t.Context(), paused, engine.Actor{}); err != nil {
		t.Fatal(err)
	}
	var events []surehook.Event
	var ids []string
	for i := range 150 {
		ids = append(ids, fmt.Sprint("e", i))
		events = append(events, surehook.Event{ID: ids[i], Type: "a.b", Data: []byte("1")})
	}
	if _, err := e.Enqueue(t.Context(), events...); err != nil {
		t.Fatal(err)
	}
	env := []string{"SUREHOOK_URL=" + server.URL, "SUREHOOK_KEY=" + clitest.AdminKey}
	expect := func(code int, stdout, stderr string, args ...string) {
		t.Helper()
		if got, out, errs := clitest.Run(t, env, "", args...); got != code || !strings.Contains(out, stdout) || !strings.Contains(errs, stderr) {
			t.Errorf("%s: exit %d with\n%s%s\nwant %d with %q and %q", args[:2], got, out, errs, code, stdout, stderr)
		}
	}
	expect(kit.ExitUsage, "150 deliveries canceled", "missing: is unknown", append([]string{"events", "cancel", "missing"}, ids...)...)
	expect(kit.ExitOK, "150 events erased", "", append([]string{"events", "erase", "--yes"}, ids...)...)
}

func TestManyNamedEventsAreReplayedInSequence(t *testing.T) {
	e := enginetest.Start(t, engine.Options{AllowNetworks: enginetest.Loopback()})
	if _, _, err := api.EnsureAdminKey(t.Context(), e, clitest.AdminKey); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(api.New(api.Options{Engine: e}))
	t.Cleanup(server.Close)
	var events []surehook.Event
	var ids []string
	for i := range 2*kit.IDsPerRequest + 1 {
		ids = append(ids, fmt.Sprint("e", i))
		events = append(events, surehook.Event{ID: ids[i], Type: "a.b", Tenant: "acme", Owner: "one", Data: []byte("1")})
	}
	if _, err := e.Enqueue(t.Context(), events...); err != nil {
		t.Fatal(err)
	}
	receiver := receivertest.New(t, nil)
	ep, _, err := e.CreateWebhook(t.Context(), engine.Webhook{URL: receiver.URL, Tenant: "acme", Ordered: true}, engine.Actor{})
	if err != nil {
		t.Fatal(err)
	}
	newestFirst := slices.Clone(ids)
	slices.Reverse(newestFirst)
	env := []string{"SUREHOOK_URL=" + server.URL, "SUREHOOK_KEY=" + clitest.AdminKey}
	if code, out, errs := clitest.Run(t, env, "", "endpoints", "replay", ep.ID, "--event", strings.Join(newestFirst, ",")); code != kit.ExitOK {
		t.Fatalf("exit %d with\n%s%s", code, out, errs)
	}
	receiver.Wait(t, len(ids))
	for i, r := range receiver.Requests() {
		if r.ID() != ids[i] {
			t.Fatalf("request %d has the event %s", i, r.ID())
		}
	}
}
