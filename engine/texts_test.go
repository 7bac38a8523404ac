package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestATenantHasItsOwnTextLimit(t *testing.T) {
	const serverLimit = 20
	data := func(bytes int) string { return `{"text":"` + strings.Repeat("x", bytes) + `"}` }
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn, func(o *engine.Options) {
			o.TextFields = []string{"text"}
			o.MaxTextBytes = serverLimit
		})
		r := receivertest.New(t, nil)
		b.hook(r)
		// Writing to the store stands for another node.
		put := func(tenant string, limit *int) {
			if err := b.store.PutTenant(t.Context(), &surehook.Tenant{ID: tenant, TextBytes: limit}, nil); err != nil {
				t.Fatal(err)
			}
		}
		publish := func(id, tenant, owner string, want int) {
			t.Helper()
			ev := surehook.Event{ID: id, Tenant: tenant, Owner: owner, Type: "a", Data: []byte(data(100))}
			if _, err := b.Publish(t.Context(), ev); err != nil {
				t.Fatal(err)
			}
			b.idle()
			stored, err := b.store.Event(t.Context(), &tenant, id)
			if err != nil {
				t.Fatal(err)
			}
			if string(stored.Data) != data(want) {
				t.Errorf("%s of %q is %s, want %d bytes of text", id, tenant, stored.Data, want)
			}
		}
		put("short", new(5))
		put("long", new(50))
		put("plain", nil)
		for tenant, want := range map[string]int{"short": 5, "long": 50, "plain": serverLimit, "unknown": serverLimit, "": serverLimit} {
			publish("first", tenant, "", want)
			publish("ordered", tenant, "mailbox", want)
		}
		put("short", nil)
		publish("kept", "short", "", 5)
		put("short", new(0))
		publish("removed", "short", "", serverLimit)
		publish("first", "short", "", 5) // still a repeat under another limit
		for _, limit := range []int{-1, 64<<10 + 1} {
			_, err := b.UpdateTenant(t.Context(), "short", engine.TenantPatch{TextBytes: &limit}, engine.Actor{})
			if err == nil || !strings.Contains(err.Error(), "text_bytes") {
				t.Errorf("a limit of %d: %v", limit, err)
			}
		}
	})
}

func TestThePylotaProfileCapsItsTextByItself(t *testing.T) {
	data := func(bytes int, truncated bool) string {
		return fmt.Sprintf(`"data":{"extracted_text":%q,"extracted_text_truncated":%t}}`, strings.Repeat("x", bytes), truncated)
	}
	const published = 100_000
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		capped, whole := receivertest.New(t, nil), receivertest.New(t, nil)
		ep, _ := b.hook(capped, func(w *engine.Webhook) {
			w.Profile = "pylota"
			w.Limits = surehook.Limits{Paused: true} // so that the events are read from the store
		})
		b.hook(whole)
		setLimit := func(limit int) {
			if err := b.store.PutTenant(t.Context(), &surehook.Tenant{ID: "acme", TextBytes: &limit}, nil); err != nil {
				t.Fatal(err)
			}
		}
		setLimit(11)
		want := map[string]int{"acme": 11, "globex": 16 << 10}
		for tenant := range want {
			content := strings.TrimSuffix(strings.TrimPrefix(data(published, false), `"data":`), "}")
			if _, err := b.Publish(t.Context(), surehook.Event{ID: tenant, Tenant: tenant, Type: "a", Data: []byte(content)}); err != nil {
				t.Fatal(err)
			}
		}
		setLimit(50) // an event's body never changes
		if _, err := b.UpdateWebhook(t.Context(), ep.ID, engine.Patch{Paused: new(false)}, engine.Actor{}); err != nil {
			t.Fatal(err)
		}
		for _, r := range capped.Wait(t, 2) {
			if !strings.HasSuffix(string(r.Body), data(want[r.ID()], true)) {
				t.Errorf("the pylota endpoint got %d bytes for %s, want %d of text and the flag", len(r.Body), r.ID(), want[r.ID()])
			}
		}
		for _, r := range whole.Wait(t, 2) {
			if !strings.HasSuffix(string(r.Body), data(published, false)) || r.Get("surehook-text-limit") != "" {
				t.Errorf("the standard endpoint got %d bytes and %v, want the event as published", len(r.Body), r.Header)
			}
		}
	})
}
