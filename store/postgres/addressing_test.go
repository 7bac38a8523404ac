package postgres

import (
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
)

func TestEnqueueToNeedsAnEndpoint(t *testing.T) {
	o := newOutboxTest(t, Options{})
	ep := &surehook.Endpoint{ID: "whk_1", URL: "https://hooks.example.com", Enabled: true, EventTypes: []string{"*"}}
	if err := o.s.CreateEndpoint(t.Context(), ep, 10, nil); err != nil {
		t.Fatal(err)
	}
	enqueueTo := func(tx pgx.Tx) error {
		_, err := EnqueueTx(t.Context(), tx, surehook.Event{Type: "a", Data: []byte("1"), WebhookIDs: []string{ep.ID}})
		return err
	}
	must(t, pgx.BeginFunc(t.Context(), o.admin, enqueueTo))
	for _, list := range []string{`'{}'`, `NULL`} {
		if _, err := o.admin.Exec(t.Context(), `SELECT surehook.enqueue_to(`+list+`, 'a', '1')`); sqlState(err) != "22023" {
			t.Errorf("with the list %s: got %v, want an invalid parameter", list, err)
		}
	}
}
