package fanout

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
)

func TestTheIndexOfSubscriptionsAgreesWithAScan(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	one := func(values ...string) string { return values[random.IntN(len(values))] }
	some := func(values ...string) []string {
		return slices.DeleteFunc(values, func(string) bool { return random.IntN(3) > 0 })
	}
	index := New()
	matches := 0
	for version := range int64(3000) {
		e := &surehook.Endpoint{Key: random.Int64N(20), ID: "sen_1", Version: version, Enabled: true, Deleted: random.IntN(4) == 0,
			Tenant: one("", "acme"), Identities: some("i", "j"), Sentinel: &surehook.Sentinel{Status: surehook.SentinelActive}}
		mcpevents.Subscription{Dialect: mcpevents.SEP, Event: one("a", "b")}.StoreIn(e)
		for range 1 + random.IntN(2) {
			e.Sentinel.Match = append(e.Sentinel.Match, surehook.Clause{Subject: one("*", "o:*", "o:1", "o:12", "github:A/b")})
		}
		index.Apply([]*surehook.Endpoint{e}, version)
		ev := &surehook.Event{Type: one("a", "b"), Tenant: one("acme", "globex"), Identity: one("", "i", "j"), Subjects: some("o:1", "o:12", "x", "github:a/B")}
		got, _ := index.Match(ev)
		want := index.Subscriptions(func(e *surehook.Endpoint) bool { return Wants(e, ev) })
		slices.SortFunc(want, func(a, b *surehook.Endpoint) int { return int(a.Key - b.Key) })
		if !slices.Equal(got, want) {
			t.Fatalf("step %d: the index finds %d subscriptions for %+v, want the %d of a scan", version, len(got), ev, len(want))
		}
		matches += len(got)
	}
	if matches == 0 {
		t.Error("no event matched a subscription")
	}
}
