package postgres

import (
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/storage"
)

func currentPause(t *testing.T, s *Store) *storage.Pause {
	t.Helper()
	holds, err := s.Holds(t.Context(), storage.Holds{})
	must(t, err)
	return holds.Pause
}

func TestAPauseIsRefusedWhileAnOlderNodeWouldIgnoreIt(t *testing.T) {
	o := newOutboxTest(t, Options{})
	pause := func() error {
		return o.s.Pause(t.Context(), "", &surehook.AuditEntry{Action: "installation.pause"})
	}
	downgradeNodes(t, o.dsn, endpointsettings.FormatOperatorControls)
	if err := pause(); surehook.CodeOf(err) != surehook.Conflict || currentPause(t, o.s) != nil {
		t.Errorf("with an older node, pausing returned %v, want a conflict and no pause", err)
	}
	exec(t, o.dsn, `UPDATE surehook.nodes SET format = `+itoa(nodeFormat))
	must(t, pause())
}

func TestOnlyANewOIDMakesAStoreCountAsRestored(t *testing.T) {
	o := newOutboxTest(t, Options{})
	pauseAfter := func(sql string) *storage.Pause {
		t.Helper()
		exec(t, o.dsn, sql)
		s, err := Open(t.Context(), o.dsn, Options{})
		must(t, err)
		defer func() { must(t, s.Close()) }()
		return currentPause(t, s)
	}
	for _, harmless := range []string{
		`VACUUM FULL surehook.counters, surehook.settings`,
		`DROP VIEW surehook.origin; DELETE FROM surehook.counters WHERE name = 'origin'`, // as before an upgrade
	} {
		if pause := pauseAfter(harmless); pause != nil {
			t.Fatalf("%s paused the store", harmless)
		}
	}
	if pause := pauseAfter(`DROP VIEW surehook.origin; CREATE VIEW surehook.origin AS SELECT`); pause == nil || !pause.Restored {
		t.Fatalf("with a new OID, the pause is %+v, want that of a restored store", pause)
	}
	if pause := pauseAfter(`DELETE FROM surehook.settings WHERE name = 'pause'`); pause != nil {
		t.Error("a restored store was paused a second time")
	}
}
