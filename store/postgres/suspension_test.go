package postgres

import (
	"testing"

	"github.com/surehook/surehook"
)

func TestSuspendingATenantIsRefusedWhileAnOlderNodeRuns(t *testing.T) {
	o := newOutboxTest(t, Options{})
	put := func(suspended bool) error {
		return o.s.PutTenant(t.Context(), &surehook.Tenant{ID: "acme", Suspended: &suspended}, nil)
	}
	downgradeNodes(t, o.dsn, formatTenantSuspension)
	if err := put(false); err != nil {
		t.Fatal(err)
	}
	if err := put(true); surehook.CodeOf(err) != surehook.Conflict {
		t.Errorf("with an older node: %v", err)
	}
	stored, err := o.s.Tenant(t.Context(), "acme")
	if err != nil {
		t.Fatal(err)
	}
	if stored.IsSuspended() {
		t.Error("the refused suspension was stored")
	}
	exec(t, o.dsn, `UPDATE surehook.nodes SET format = `+itoa(nodeFormat))
	if err := put(true); err != nil {
		t.Fatal(err)
	}
	var format int
	if err := o.admin.QueryRow(t.Context(), `SELECT value FROM surehook.counters WHERE name = 'format'`).Scan(&format); err != nil {
		t.Fatal(err)
	}
	if format != formatTenantSuspension {
		t.Errorf("the format in use is %d, so an older node could still register", format)
	}
}
