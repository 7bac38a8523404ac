package move_test

import (
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/store/sqlite"
)

func TestDisabledPeriodsSurviveABackupAndAMove(t *testing.T) {
	for name, step := range map[string]time.Duration{"steady clock": 0, "clock set back": -3 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			ctx := t.Context()
			dsn := pgserver.Database(t)
			check := func(_ any, err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			var offset atomic.Int64
			offset.Store(int64(-time.Hour))
			now := func() time.Time { return time.Now().Add(time.Duration(offset.Load())) }
			source, err := sqlite.Open(ctx, enginetest.MigratedFile(t, t.TempDir()), sqlite.Options{FreeFloor: -1, Now: now})
			check(nil, err)
			t.Cleanup(func() { check(nil, source.Close()) })
			e := enginetest.Start(t, engine.Options{Store: source, Now: now, AllowNetworks: enginetest.Loopback()})
			publish := func(after time.Duration) {
				offset.Add(int64(after))
				check(e.Publish(ctx, surehook.Event{Type: "t", Data: []byte("1")}))
			}
			publish(0) // before the endpoint
			offset.Add(int64(time.Second))
			ep, _, err := e.CreateWebhook(ctx, engine.Webhook{Platform: true, URL: receivertest.New(t, nil).URL, Disabled: true}, engine.Actor{})
			check(nil, err)
			publish(0)
			publish(step)
			publish(-step)
			for _, enabled := range []bool{true, false} {
				check(e.UpdateWebhook(ctx, ep.ID, engine.Patch{Enabled: &enabled}, engine.Actor{}))
			}
			publish(time.Second)
			backup := filepath.Join(t.TempDir(), "backup.db")
			check(nil, source.Backup(ctx, backup, nil))
			check(try(ctx, backup, dsn, nil, nil))

			moved := enginetest.New(t, engine.Options{Store: enginetest.Postgres(t, dsn)})
			count, err := moved.CountUndelivered(ctx, ep, "", 10)
			check(nil, err)
			want := 4
			if step != 0 {
				want++ // the new keys put the first event among the skipped ones
			}
			if count.Skipped.Min() != want {
				t.Errorf("%d events count as skipped, want %d", count.Skipped.Min(), want)
			}
		})
	}
}
