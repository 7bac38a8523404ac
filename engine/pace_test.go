package engine_test

import (
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/system/clock"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// stepping starts a bed on either store. step moves the wall clocks of the node and the database, and not the monotonic clock.
func stepping(t *testing.T, dsn string, change ...func(*engine.Options)) (b *bed, step func(time.Duration)) {
	b, stepNode := steppingBed(t, change...)
	b.dsn = dsn
	b.openWithCheckpoint()
	return b, func(d time.Duration) {
		stepNode(d)
		b.leap(0)
	}
}

func TestAClockThatStaysFarAheadDoesNotDeleteTheHistory(t *testing.T) {
	for _, name := range []string{"running", "stopped"} {
		t.Run(name, func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				b, step := stepping(t, dsn, keep30Days, func(o *engine.Options) { o.AuditRetain = 30 * day })
				b.require(b.PutTenant(t.Context(), &surehook.Tenant{ID: "own", EventsDays: 7}, "tenant.put", engine.Actor{}))
				events := []string{b.publishFor("", "a"), b.publishFor("own", "a")}
				message := b.publishMessage(7 * 24)
				if name == "stopped" {
					b.downtime(400 * day)
				} else {
					step(400 * day)
				}
				for range 3 { // a restart gains nothing either
					b.leap(8 * time.Hour)
					b.prune()
					b.requireKept(events...)
					b.expirePayloads(map[string]bool{message: false})
					if len(b.prunedAudit()) == 0 {
						t.Fatal("the audit log was deleted")
					}
					b.awaitLog("retention is behind the clock")
					b.restart()
				}

				step(-400 * day)
				b.leap(20 * day)
				b.prune()
				b.requireKept(events[0])
				b.leap(12 * day)
				b.prune()
				b.requireDeleted(events...)
			})
		})
	}
}

func TestRetentionCatchesUpAfterDowntime(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b, _ := stepping(t, dsn, keep30Days)
		before := b.publishFor("", "a")
		b.downtime(40 * day)
		after := b.publishFor("", "a")
		b.leap(28 * day / clock.CatchUp)
		b.prune()
		b.requireKept(before)

		b.restart()
		b.leap(4 * day / clock.CatchUp)
		b.prune()
		b.requireDeleted(before)
		b.leap(21 * day)
		b.prune()
		b.requireKept(after)
		b.leap(3 * day)
		b.prune()
		b.requireDeleted(after)
	})
}

func TestAShorterPeriodAppliesAtOnceWhileRetentionIsBehind(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b, _ := stepping(t, dsn, keep30Days)
		old := b.publishFor("", "a")
		b.leap(10 * day)
		young := b.publishFor("", "a")
		b.prune()
		b.opt.Retain = 7 * day
		b.downtime(400 * day) // or a clock that is wrong
		b.prune()
		b.requireDeleted(old)
		b.requireKept(young)
	})
}

func TestRetentionDoesNotFallBehindForAClockThatWasBehind(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b, step := stepping(t, dsn, keep30Days)
		event := b.publishFor("", "a")
		step(-4000 * day)
		b.leap(2 * clock.Settle)
		b.prune()
		b.downtime(4000 * day)
		b.leap(32 * day)
		b.prune()
		b.requireDeleted(event)
	})
}

func TestRetentionSkipsYearsWithoutEvents(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b, _ := stepping(t, dsn, keep30Days)
		b.downtime(4000 * day)
		event := b.publishFor("", "a")
		b.leap(clock.Settle)
		for range 20 {
			b.prune()
		}
		b.requireKept(event)
		b.leap(32 * day)
		b.prune()
		b.requireDeleted(event)
	})
}
