package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// wantOnly checks a file's content, and that nothing else is in its directory.
func wantOnly(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("got %q, want %q: %v", got, want, err)
	}
	if entries, err := os.ReadDir(filepath.Dir(path)); err != nil || len(entries) != 1 {
		t.Errorf("the directory has %v: %v", entries, err)
	}
}

func TestOnlyReplaceOverwritesAFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	must(t, Create(path, []byte("first")))
	wantOnly(t, path, "first")
	if err := Create(path, []byte("second")); !errors.Is(err, fs.ErrExist) {
		t.Errorf("got %v, want fs.ErrExist", err)
	}
	wantOnly(t, path, "first")
	must(t, Replace(path, []byte("third")))
	wantOnly(t, path, "third")
	must(t, SyncDir(filepath.Dir(path)))
}

func TestCreateWorksWithoutLinks(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	withoutLinks := func(from, to string) error {
		return linkOrRename(func(string, string) error { return errors.ErrUnsupported }, from, to)
	}
	must(t, write(path, []byte("first"), withoutLinks))
	if err := write(path, []byte("second"), withoutLinks); !errors.Is(err, fs.ErrExist) {
		t.Errorf("got %v, want fs.ErrExist", err)
	}
	wantOnly(t, path, "first")
}
