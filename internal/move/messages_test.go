package move_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/storetest"
	"github.com/surehook/surehook/store/sqlite"
)

func TestMessageKeysMoveAndGoWithTheirDay(t *testing.T) {
	ctx, path, dsn := t.Context(), filepath.Join(t.TempDir(), "surehook.db"), pgserver.Database(t)
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	source, err := sqlite.Open(ctx, path, sqlite.Options{FreeFloor: -1, Now: func() time.Time { return time.Now().AddDate(0, 0, -10) }})
	check(nil, err)
	ev := &surehook.Event{ID: "msg_1", Tenant: "a", Type: "t", Data: []byte("{}"), Message: &surehook.Message{UID: "u", RequestKey: "k"}}
	check(source.Append(ctx, storage.AppendRequest{Version: 0, Items: []storage.Append{{Event: ev}}}))
	check(nil, source.Close())
	check(try(ctx, path, dsn, nil, nil))

	target := enginetest.Postgres(t, dsn)
	for _, key := range messagelog.Keys(ev) {
		holder, err := target.KeyHolder(ctx, key)
		check(nil, err)
		if moved, err := target.EventByKey(ctx, holder); err != nil || moved.Message.UID != "u" {
			t.Errorf("%s: %+v, %v", key, moved, err)
		}
	}
	for more := true; more; check(nil, err) {
		_, more, err = storetest.PruneCounts(target.Prune(ctx, storage.PruneRequest{Before: time.Now().AddDate(0, 0, -5), Limit: 100}))
	}
	for _, key := range messagelog.Keys(ev) {
		if _, err := target.KeyHolder(ctx, key); surehook.CodeOf(err) != surehook.NotFound {
			t.Errorf("%s outlived its event: %v", key, err)
		}
	}
}
