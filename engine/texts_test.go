package engine_test

import (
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
