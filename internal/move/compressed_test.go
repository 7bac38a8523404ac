package move_test

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/store/sqlite"
)

func TestCompressedEventsMoveAsTheyWerePublished(t *testing.T) {
	ctx, path, dsn := t.Context(), filepath.Join(t.TempDir(), "surehook.db"), pgserver.Database(t)
	source, err := sqlite.Open(ctx, path, sqlite.Options{FreeFloor: -1})
	if err != nil {
		t.Fatal(err)
	}
	data := []byte(`"` + strings.Repeat("an order line, ", 1000) + `"`)
	if _, err := source.Append(ctx, storage.AppendRequest{Version: 0, Items: []storage.Append{{Event: &surehook.Event{ID: "evt_1", Type: "t", Data: data}}}}); err != nil {
		t.Fatal(err)
	}
	if err := source.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := try(ctx, path, dsn, nil, nil); err != nil {
		t.Fatal(err)
	}
	moved, err := enginetest.Postgres(t, dsn).Event(ctx, nil, "evt_1")
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(moved.Data, data) {
		t.Errorf("the moved event has %d bytes, want %d", len(moved.Data), len(data))
	}
}
