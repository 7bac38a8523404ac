package engine_test

import (
	"bytes"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/store/postgres"
)

// join starts another node on a bed's database, with the same clock.
func (b *bed) join(change ...func(*engine.Options)) *bed {
	b.t.Helper()
	other := prepare(b.t, change...)
	other.dsn = b.dsn
	other.clock = b.clock
	other.open()
	return other
}

func (b *bed) differences() string {
	b.t.Helper()
	b.runJobs("node registry")
	return engineparts.Of(b.Engine).Background.Differences()
}

func TestTheLongestRetentionOfAnyNodeApplies(t *testing.T) {
	long := startOn(t, enginetest.Database(t), func(o *engine.Options) { o.Retain = 90 * day })
	event := long.publishFor("acme", "a")
	long.leap(45 * day)
	long.restart()
	short := long.join(keep30Days)
	// An application that only publishes has chosen no period.
	store, err := postgres.Open(t.Context(), long.dsn, postgres.Options{APIOnly: true})
	long.require(err)
	t.Cleanup(func() { long.require(store.Close()) })
	enginetest.Start(t, engine.Options{Store: store, APIOnly: true})
	if got, want := long.differences(), "--retain is 90d here and 30d on node"; !strings.HasPrefix(got, want) || strings.Contains(got, ";") {
		t.Errorf("the differences are %q, want only %q", got, want)
	}

	long.close()
	short.restart()
	short.prune()
	if !short.there(event) {
		t.Fatal("the event was deleted while the node with the longer period was absent")
	}

	long.opt.Retain = 30 * day
	long.open()
	if got := short.differences(); got != "" {
		t.Errorf("after both nodes got the same period, the differences are %q", got)
	}
	short.prune()
	short.requireDeleted(event)
}

func TestALostKeyCanBeReplacedOneNodeAtATime(t *testing.T) {
	newKey := func(o *engine.Options) { o.MasterKeys = [][]byte{bytes.Repeat([]byte{9}, 32)} }
	old := startOn(t, enginetest.Database(t))
	old.join(newKey, func(o *engine.Options) { o.KeyLost = true })
	old.join(newKey)
	if got := old.differences(); !strings.Contains(got, "a master key that this node lacks") {
		t.Errorf("the differences are %q, want the master key", got)
	}
}

func TestAnUnknownRetentionKeepsEventsUntilItsNodeIsForgotten(t *testing.T) {
	manual, err := os.ReadFile("../docs/cluster.md")
	if err != nil {
		t.Fatal(err)
	}
	forget := regexp.MustCompile(`(?s)UPDATE surehook.settings .*?;`).Find(manual)
	b := startOn(t, enginetest.Database(t), keep30Days)
	event := b.publishFor("acme", "a")
	b.opt.Retain = 90 * day
	b.restart()
	b.leap(45 * day)
	const stopped = `[{"name":"old","lease":{"epoch":999999},"limits":{"retain":0},"settings":{"retain":"unknown (an earlier release)"}}]`
	b.sql(`UPDATE surehook.settings SET value = convert_to((convert_from(value, 'UTF8')::jsonb || '` + stopped + `')::text, 'UTF8') WHERE name = 'nodes'`)
	if got, want := b.differences(), "unknown (an earlier release) on node old"; !strings.Contains(got, want) {
		t.Errorf("the differences are %q, want %q", got, want)
	}
	b.opt.Retain = 30 * day
	b.restart()
	b.prune()
	if !b.there(event) {
		t.Fatal("the event was deleted after the node of the earlier release stopped")
	}

	b.sql(string(forget))
	if got := b.differences(); got != "" {
		t.Errorf("after the manual's statement, the differences are %q", got)
	}
	b.prune()
	b.requireDeleted(event)
}

func TestADamagedRegistryDoesNotShortenRetentionWhileNodesRegisterAgain(t *testing.T) {
	long := startOn(t, enginetest.Database(t), retain(90*day))
	long.StopBackground()
	long.sql(`UPDATE surehook.settings SET value = '{broken' WHERE name = 'nodes'`)
	long.join(keep30Days).requirePeriod(90*day, "")
}

func TestACopiedDataDirectoryDoesNotShortenRetention(t *testing.T) {
	dsn := enginetest.Database(t)
	start := func(dir string, retain time.Duration) *engine.Engine {
		store, err := postgres.Open(t.Context(), dsn, postgres.Options{Dir: dir})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = store.Close() })
		return enginetest.Start(t, engine.Options{Store: store, Retain: retain})
	}
	original, copied := t.TempDir(), t.TempDir()
	start(original, 90*day)
	if err := os.CopyFS(copied, os.DirFS(original)); err != nil {
		t.Fatal(err)
	}
	if got := engineparts.Of(start(copied, 30*day)).Retain(); got != 90*day {
		t.Errorf("the second node applies %s, want the first one's 90 days", got)
	}
}

func TestCappedEndpointsLeaveANodeThatCannotSend(t *testing.T) {
	healthy := startOn(t, enginetest.Database(t))
	broken := healthy.join(func(o *engine.Options) { o.EgressProxy = &url.URL{Scheme: "http", Host: testkit.FreeAddr(t)} })
	healthy.until("both nodes are known", func() bool { return len(healthy.store.Lease().Nodes) == 2 })
	r := receivertest.New(t, nil)
	const endpoints = 10 // each has one sending node, which a hash chooses
	for range endpoints {
		healthy.hook(r, func(w *engine.Webhook) { w.Limits = surehook.Limits{Concurrency: 1, Attempts: 1} })
	}
	broken.publish("a", `{}`)
	r.Wait(t, endpoints)
}
