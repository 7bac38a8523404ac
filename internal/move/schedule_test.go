package move_test

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/store/sqlite"
)

func TestScheduledEventsSurviveABackupAndAMove(t *testing.T) {
	ctx := t.Context()
	dsn := pgserver.Database(t)
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	source, err := sqlite.Open(ctx, enginetest.MigratedFile(t, t.TempDir()), sqlite.Options{FreeFloor: -1})
	check(nil, err)
	t.Cleanup(func() { check(nil, source.Close()) })
	e := enginetest.Start(t, engine.Options{Store: source})
	ep, _, err := e.CreateWebhook(ctx, engine.Webhook{Platform: true, Pull: true}, engine.Actor{})
	check(nil, err)
	at := time.Now().Add(time.Hour).Truncate(time.Second)
	for _, id := range []string{"scheduled", "canceled"} {
		check(e.Publish(ctx, surehook.Event{ID: id, Type: "t", Data: []byte("1"), DeliverAt: at, WebhookIDs: []string{ep.ID}}))
	}
	check(e.CancelEvent(ctx, "", "canceled", engine.Actor{}))
	backup := filepath.Join(t.TempDir(), "backup.db")
	check(nil, source.Backup(ctx, backup, nil))
	check(try(ctx, backup, dsn, nil, nil))

	target := enginetest.Postgres(t, dsn)
	for _, status := range []surehook.ScheduleStatus{surehook.Scheduled, surehook.Canceled} {
		ev, err := target.Event(ctx, nil, string(status))
		check(nil, err)
		if ev.ScheduleStatus(time.Now()) != status || !ev.DeliverAt.Equal(at) {
			t.Errorf("the %s event: %+v", status, ev)
		}
		if !slices.Equal(ev.WebhookIDs, []string{ep.ID}) {
			t.Errorf("the %s event names %q, want %s", status, ev.WebhookIDs, ep.ID)
		}
	}
	waiting, err := target.WaitingDeliveries(ctx, ep.Key, 10)
	check(nil, err)
	if waiting.Deliveries != 1 || !waiting.Next.Equal(at) {
		t.Errorf("waiting: %+v", waiting)
	}
}
