package operations

import (
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestADeliveryCanceledAndThenErasedStaysCanceledAfterARestore(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		k := newKillRun(t, dsn, 0)
		e := &killEvent{tenant: killTenants[0], kind: killTypes[0]}
		k.pause()
		k.publish(e)
		k.backUp()
		k.cancel(map[string]any{"ids": []string{e.id}}, func(*killDelivery) bool { return true })
		k.erase() // the only event
		k.restore()
		for d, status := range k.statuses(e) {
			if status != "canceled" {
				t.Errorf("%s is %s, want it canceled", d, status)
			}
		}
	})
}
