package postgres

import (
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/storage"
)

func TestTakeoverOfAnOutboxTableIsRefusedWhileAnOlderNodeRuns(t *testing.T) {
	o := newOutboxTest(t, Options{})
	sources := o.s
	table := storage.OutboxRef{Source: "shop", Address: "a"}
	downgradeNodes(t, o.dsn, endpointsettings.FormatOperatorControls)
	if err := sources.TakeOverOutbox(t.Context(), table, nil); surehook.CodeOf(err) != surehook.Conflict {
		t.Errorf("with an older node, the takeover returned %v, want a conflict", err)
	}
	if role, err := sources.OutboxRole(t.Context(), table); err != nil || role != storage.RoleNew {
		t.Errorf("the role is %q (%v), want it unchanged", role, err)
	}
	exec(t, o.dsn, `UPDATE surehook.nodes SET format = `+itoa(nodeFormat))
	if err := sources.TakeOverOutbox(t.Context(), table, nil); err != nil {
		t.Errorf("after the upgrade, the takeover returned %v", err)
	}
}
