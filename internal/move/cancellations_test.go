package move_test

import (
	"path/filepath"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

func TestCanceledDeliveriesSurviveABackupAndAMove(t *testing.T) {
	ctx := t.Context()
	dsn := pgserver.Database(t)
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	source := enginetest.SQLite(t)
	e := enginetest.Start(t, engine.Options{Store: source})
	ep, _, err := e.CreateWebhook(ctx, engine.Webhook{Platform: true, Pull: true}, engine.Actor{})
	check(nil, err)
	check(e.Publish(ctx, surehook.Event{ID: "wrong", Type: "t", Data: []byte("1")}))
	check(e.CancelDeliveries(ctx, engine.CancelRequest{Type: "t"}, engine.Actor{}))
	filter := surehook.DeliveryFilter{Endpoint: ep.Key, Status: surehook.DeliveryCanceled}
	before, err := source.ListDeliveries(ctx, filter, surehook.Page{Limit: 10})
	check(nil, err)
	backup := filepath.Join(t.TempDir(), "backup.db")
	check(nil, source.Backup(ctx, backup, nil))
	check(try(ctx, backup, dsn, nil, nil))

	after, err := enginetest.Postgres(t, dsn).ListDeliveries(ctx, filter, surehook.Page{Limit: 10})
	check(nil, err)
	if len(after) != 1 || after[0].EventID != "wrong" || !after[0].CanceledAt.Equal(before[0].CanceledAt) {
		t.Errorf("canceled deliveries: %+v, want %+v", after, before)
	}
}
