package engine_test

import (
	"testing"
	"time"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// A suspended tenant cannot pull. If its sessions timed out, their held deliveries would fail.
func TestASuspendedTenantsPullSessionsDoNotTimeOut(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		open := func() {
			t.Helper()
			if _, err := b.OpenSession(t.Context(), engine.SessionScope{Tenant: "acme"}, "agent", false, engine.Actor{}); err != nil {
				t.Fatal(err)
			}
		}
		suspend := func(suspended bool) {
			t.Helper()
			if _, err := b.UpdateTenant(t.Context(), "acme", engine.TenantPatch{Suspended: &suspended}, engine.Actor{}); err != nil {
				t.Fatal(err)
			}
		}
		open()
		suspend(true)
		b.leap(2 * time.Hour)
		idle, err := b.store.IdlePullSessions(t.Context(), time.Hour, 10)
		if err != nil {
			t.Fatal(err)
		}
		if len(idle) != 0 {
			t.Error("the session counts as idle")
		}
		suspend(false)
		open()
	})
}
