package postgres

import (
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/storage"
)

func TestACancellationIsRefusedWhileAnOlderNodeRuns(t *testing.T) {
	o := newOutboxTest(t, Options{})
	cancel := func() error {
		_, err := o.s.CancelDeliveries(t.Context(), []storage.CancelTarget{{DeliveryKey: storage.DeliveryKey{Event: 1, Endpoint: 1}}}, nil)
		return err
	}
	downgradeNodes(t, o.dsn, endpointsettings.FormatOperatorControls)
	if err := cancel(); surehook.CodeOf(err) != surehook.Conflict {
		t.Errorf("with an older node: got %v, want a conflict", err)
	}
	exec(t, o.dsn, `UPDATE surehook.nodes SET format = `+itoa(endpointsettings.FormatOperatorControls))
	if err := cancel(); err != nil {
		t.Errorf("after the upgrade: got %v, want success", err)
	}
}
