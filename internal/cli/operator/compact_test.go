package operator_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/testkit/clitest"
	"github.com/surehook/surehook/store/sqlite"
)

func TestCompact(t *testing.T) {
	data := t.TempDir()
	compact := func(wantCode int, wantText string) {
		t.Helper()
		code, out, errs := clitest.Run(t, nil, "", "compact", "--data", data)
		if code != wantCode || !strings.Contains(out+errs, wantText) {
			t.Errorf("exit %d, want %d and %q:\n%s%s", code, wantCode, wantText, out, errs)
		}
	}
	compact(kit.ExitNotFound, "there is no store")
	store, err := sqlite.Open(t.Context(), filepath.Join(data, app.StoreFile), sqlite.Options{FreeFloor: -1})
	if err != nil {
		t.Fatal(err)
	}
	compact(kit.ExitFailed, "stop that process first")
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	compact(0, "compacted")
}
