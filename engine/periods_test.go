package engine_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func retain(period time.Duration) func(*engine.Options) {
	return func(o *engine.Options) { o.Retain = period }
}

// refreshPeriods runs the job that reads and records the store's periods.
func (b *bed) refreshPeriods() {
	b.t.Helper()
	if b.dsn == "" {
		b.runJobs("stored periods")
	} else {
		b.runJobs("node registry")
	}
}

// requirePeriod expects a period, in which 0 is forever, and the settings that the node asks for.
func (b *bed) requirePeriod(want time.Duration, unknown string) {
	b.t.Helper()
	b.refreshPeriods()
	parts := engineparts.Of(b.Engine)
	if got := parts.Retain(); got != want {
		b.t.Fatalf("events are kept for %s, want %s\n%s", got, want, b.logs)
	}
	if got := parts.Background.UnknownPeriods(); !strings.HasPrefix(got, unknown) || unknown == "" && got != "" {
		b.t.Fatalf("the node asks for %q, want %q", got, unknown)
	}
}

func (b *bed) requireKept(events ...string) {
	b.t.Helper()
	for _, id := range events {
		if !b.there(id) {
			b.t.Fatalf("the event %s was deleted, want it kept\n%s", id, b.logs)
		}
	}
}

// upgrade restarts a bed without a period, on a store that has recorded none. alsoDelete names other settings.
func (b *bed) upgrade(server bool, alsoDelete string) {
	b.t.Helper()
	b.opt.Retain = 0
	b.server = server
	b.restartAfter(`DELETE FROM surehook.settings WHERE name IN ('retention_periods', '` + alsoDelete + `')`)
}

func TestOnlyANamedPeriodShortensRetention(t *testing.T) {
	for _, named := range []time.Duration{365 * day, -1} {
		t.Run(named.String(), func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				b := startOn(t, dsn, retain(named))
				paused, _ := b.hook(receivertest.New(t, nil), func(w *engine.Webhook) { w.Limits.Paused = true })
				event := b.publishFor("acme", "a")
				b.leap(40 * day)
				b.opt.Retain = 0
				b.restart()
				b.prune()
				b.requirePeriod(max(named, 0), "")
				b.requireKept(event)
				b.requireExpired(paused, 0)

				b.opt.Retain = 35 * day
				b.restart()
				b.prune()
				b.requireDeleted(event)
				b.opt.Retain = 0
				b.restart()
				b.requirePeriod(35*day, "")
			})
		})
	}
}

func TestANewStoreKeepsEventsFor30Days(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn, retain(0))
		old := b.publishFor("", "a")
		b.leap(3 * day)
		young := b.publishFor("", "a")
		b.leap(29 * day)
		b.restart()
		b.prune()
		b.requireDeleted(old)
		b.requireKept(young)
	})
}

func TestTheStoreRemembersHowLongEndedSentinelsAndAuditEntriesAreKept(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn, func(o *engine.Options) { o.KeepSentinels, o.AuditRetain = 90*day, 10*day })
		ep := b.sentinel(receivertest.New(t, passing(status(200))))
		b.restartAfter(fmt.Sprintf(`UPDATE surehook.sentinels SET status = 'ended:expired', ended_at = %d`, b.now().UnixMilli()))
		b.require(b.PutTenant(t.Context(), &surehook.Tenant{ID: "acme"}, "tenant.put", engine.Actor{}))
		b.leap(20 * day)
		b.opt.KeepSentinels, b.opt.AuditRetain = 0, 0
		b.restart()
		b.runJobs("ended sentinels")
		if _, err := b.store.Endpoint(t.Context(), ep.ID); err != nil {
			t.Errorf("the ended sentinel should be kept for 90 days: %v", err)
		}
		if got := fmt.Sprint(b.prunedAudit()); strings.Contains(got, "tenant.put") {
			t.Errorf("the audit log has %s, want entries deleted after 10 days", got)
		}

		b.opt.KeepSentinels = 7 * day
		b.restart()
		b.runJobs("ended sentinels")
		if _, err := b.store.Endpoint(t.Context(), ep.ID); surehook.CodeOf(err) != surehook.NotFound {
			t.Errorf("reading the sentinel gave %v, want it deleted after 7 days", err)
		}
	})
}

func TestNodesThatNameNoPeriodFollowTheStore(t *testing.T) {
	named := startOn(t, enginetest.Database(t), retain(90*day))
	follower := named.join(retain(0))
	follower.requirePeriod(90*day, "")
	for _, period := range []time.Duration{7 * day, 365 * day} {
		named.opt.Retain = period
		named.restart()
		follower.requirePeriod(period, "")
		if got := follower.differences() + named.differences(); got != "" {
			t.Errorf("the differences are %q, want none", got)
		}
	}
	named.opt.Retain = 0
	named.restart()
	named.requirePeriod(365*day, "")
	follower.requirePeriod(365*day, "")
}

func TestTheDefaultOfAnEarlierReleaseDoesNotShortenThePeriod(t *testing.T) {
	b := startOn(t, enginetest.Database(t), retain(365*day))
	b.opt.Retain = 0
	// Release 1.3 registers its default like a named period.
	b.restartAfter(fmt.Sprintf(`UPDATE surehook.settings SET value = convert_to((convert_from(value, 'UTF8')::jsonb ||
		'[{"name":"old","process":"old","settings":{"retain":"30d"},"limits":{"retain":%d}}]')::text, 'UTF8') WHERE name = 'nodes'`, 30*day))
	b.requirePeriod(365*day, "")

	// That release applies the longest of the entries' limits.
	list, err := engineparts.Of(b.Engine).Store.NodeRegistry().ReadNodes(t.Context())
	b.require(err)
	if running := list.Running(); len(running) != 1 || running[0].Limits["retain"] != int64(365*day) {
		t.Errorf("the running nodes are %+v, want one that registers the store's period", running)
	}
}

func TestAnUpgradedStoreThatRanWithTheDefaultContinues(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn, keep30Days)
		b.require(b.PutTenant(t.Context(), &surehook.Tenant{ID: "long", EventsDays: 365}, "tenant.put", engine.Actor{}))
		_, err := b.Publish(t.Context(), surehook.Event{Type: "a", Data: []byte(`1`), DeliverAt: b.now().Add(20 * day)})
		b.require(err)
		own := b.publishFor("long", "a")
		b.leap(10 * day)
		usual := b.publishFor("acme", "a")
		b.leap(29 * day)
		b.prune()
		b.upgrade(true, "")
		b.requirePeriod(30*day, "")

		b.leap(3 * day)
		b.prune()
		b.requireDeleted(usual)
		b.requireKept(own)
	})
}

func TestAnUpgradedStoreWithOldEventsDeletesNothingUntilAPeriodIsNamed(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn, retain(365*day))
		b.require(b.PutTenant(t.Context(), &surehook.Tenant{ID: "long", EventsDays: 365}, "tenant.put", engine.Actor{}))
		event := b.publishFor("acme", "a")
		// The old event is behind more than a page of events that prove nothing.
		batch := make([]surehook.Event, 100)
		for range 11 {
			for i := range batch {
				batch[i] = surehook.Event{Type: "a", Tenant: "long", Data: []byte(`1`)}
			}
			_, err := b.Enqueue(t.Context(), batch...)
			b.require(err)
		}
		b.leap(40 * day)
		b.upgrade(true, "nodes")
		for range 2 {
			b.requirePeriod(0, "--retain")
			b.awaitLog("until a retention period is set")
			b.prune()
			b.requireKept(event)
			b.restart()
		}

		b.opt.Retain = 30 * day
		b.restart()
		b.requirePeriod(30*day, "")
		b.prune()
		b.requireDeleted(event)
	})
}

func TestAnUpgradedEmbeddedEngineKeepsItsYoungEventsToo(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn, retain(-1))
		event := b.publishFor("acme", "a")
		b.upgrade(false, "")
		b.requirePeriod(0, "--retain")
		b.leap(40 * day)
		b.prune()
		b.requireKept(event)
	})
}

func TestDamagedPeriodsDeleteNothingUntilTheyAreNamed(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn, retain(0))
		b.restartAfter(`UPDATE surehook.settings SET value = substr(value, 2) WHERE name = 'retention_periods'`)
		b.requirePeriod(0, "--retain (the default is 30d) and --audit-retain")
		b.opt.Retain, b.opt.AuditRetain, b.opt.KeepSentinels = 7*day, -1, day
		b.restart()
		b.requirePeriod(7*day, "")
	})
}
