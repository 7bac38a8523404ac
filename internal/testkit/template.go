package testkit

import (
	"os"
	"path/filepath"
	"sync"
	"testing"
)

// FileTemplate is a file that is slow to create, such as a migrated database. It is
// created once per test binary and then copied.
type FileTemplate struct {
	Create func(path string) error

	once    sync.Once
	content []byte
	err     error
}

// CopyTo writes the file to path, creating its directory, and returns path.
func (f *FileTemplate) CopyTo(t testing.TB, path string) string {
	t.Helper()
	f.once.Do(func() {
		original := filepath.Join(t.TempDir(), filepath.Base(path))
		if f.err = f.Create(original); f.err == nil {
			f.content, f.err = os.ReadFile(filepath.Clean(original))
		}
	})
	if f.err != nil {
		t.Fatal(f.err)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, f.content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
