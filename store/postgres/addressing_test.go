package postgres

import (
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
)

func TestAddressingIsRefusedWhileAnOlderNodeRuns(t *testing.T) {
	o := newOutboxTest(t, Options{})
	ep := &surehook.Endpoint{ID: "whk_1", URL: "https://hooks.example.com", Enabled: true, EventTypes: []string{"*"}}
	if err := o.s.CreateEndpoint(t.Context(), ep, 10, nil); err != nil {
		t.Fatal(err)
	}
	addressing := o.s.capabilities().Capabilities.Addressing
	enqueueTo := func(tx pgx.Tx) error {
		_, err := EnqueueTx(t.Context(), tx, surehook.Event{Type: "a", Data: []byte("1"), WebhookIDs: []string{ep.ID}})
		return err
	}
	downgradeNodes(t, o.dsn, formatAddressing)
	for _, err := range []error{pgx.BeginFunc(t.Context(), o.admin, enqueueTo), addressing.Allow(t.Context())} {
		if surehook.CodeOf(err) != surehook.Conflict {
			t.Errorf("with an older node: got %v, want a conflict", err)
		}
	}
	exec(t, o.dsn, `UPDATE surehook.nodes SET format = `+itoa(formatAddressing))
	for _, err := range []error{pgx.BeginFunc(t.Context(), o.admin, enqueueTo), addressing.Allow(t.Context())} {
		if err != nil {
			t.Errorf("after the upgrade: got %v, want success", err)
		}
	}
	for _, list := range []string{`'{}'`, `NULL`} {
		if _, err := o.admin.Exec(t.Context(), `SELECT surehook.enqueue_to(`+list+`, 'a', '1')`); sqlState(err) != "22023" {
			t.Errorf("with the list %s: got %v, want an invalid parameter", list, err)
		}
	}
}
