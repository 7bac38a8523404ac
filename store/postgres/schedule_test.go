package postgres

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
)

func (o *outboxTest) enqueueAt(conn *pgx.Conn, id string, at time.Time) error {
	return pgx.BeginFunc(o.t.Context(), conn, func(tx pgx.Tx) error {
		_, err := EnqueueTx(o.t.Context(), tx, surehook.Event{ID: id, Type: "a", Data: []byte("1"), DeliverAt: at})
		return err
	})
}

func TestEnqueueAt(t *testing.T) {
	o := newOutboxTest(t, Options{})
	at := time.Now().Add(time.Hour).Truncate(time.Millisecond)
	app := o.role("surehook")
	if err := o.enqueueAt(app, "e", at); surehook.CodeOf(err) != surehook.Forbidden {
		t.Errorf("without a grant: %v", err)
	}
	var role string
	if err := app.QueryRow(t.Context(), `SELECT current_user`).Scan(&role); err != nil {
		t.Fatal(err)
	}
	exec(t, o.dsn, `GRANT EXECUTE ON FUNCTION surehook.enqueue_at TO `+role)
	if err := o.enqueueAt(app, "e", at); err != nil {
		t.Fatal(err)
	}
	exec(t, o.dsn, `SELECT surehook.enqueue_at(now() + interval '9 days', 'a', '1', id => 'e');
		SELECT surehook.enqueue_at(now() - interval '1 day', 'a', '1', id => 'past');
		SELECT surehook.enqueue_at(now() + interval '9 days', 'a', '1', id => 'past');
		SELECT surehook.enqueue_at(now() + interval '9 days', 'a', '1')`)
	if _, err := app.Exec(t.Context(), `SELECT surehook.enqueue_at(now() + interval '31 days', 'a', '1')`); sqlState(err) != "22023" {
		t.Errorf("31 days ahead: %v", err)
	}
	got := o.waiting()
	if len(got) != 3 {
		t.Fatalf("%d events are in the outbox", len(got))
	}
	if !got[0].DeliverAt.Equal(at) || !got[1].DeliverAt.IsZero() || !got[2].DeliverAt.After(at) {
		t.Errorf("delivery times: %v, %v, %v", got[0].DeliverAt, got[1].DeliverAt, got[2].DeliverAt)
	}
}
