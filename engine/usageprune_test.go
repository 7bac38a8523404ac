package engine_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestUsageOutlastsRetentionByThirteenMonths(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		store := enginetest.Open(t, dsn)
		usage := store
		batch := &storage.UsageBatch{Writer: "w", Sequence: 1}
		for tenant, retention := range map[string]int{"default": 30, "long": 100} {
			for _, extra := range []int{0, 8} {
				day := storage.DayOf(time.Now().AddDate(0, -13, 0)) - storage.Day(retention+extra)
				batch.Rows = append(batch.Rows, storage.UsageRow{TenantDay: storage.TenantDay{Tenant: tenant, Day: day}, UsageCounts: storage.UsageCounts{Events: int64(1 + extra)}})
			}
		}
		if _, err := usage.AddUsage(t.Context(), batch); err != nil {
			t.Fatal(err)
		}
		if err := store.PutTenant(t.Context(), &surehook.Tenant{ID: "long", EventsDays: 100}, nil); err != nil {
			t.Fatal(err)
		}
		m := startMetered(t, engine.Options{Store: store, Retain: 30 * 24 * time.Hour})
		remaining := func() string { return fmt.Sprint(m.stored("default").Events, m.stored("long").Events) }
		testkit.WaitFor(t, time.Minute, "old usage is removed", func() bool { return m.stored("default").Events < 10 })
		if got := remaining(); got != "1 1" {
			t.Errorf("the tenants keep %s events", got)
		}
	})
}
