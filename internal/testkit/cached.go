package testkit

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/gofrs/flock"
)

// Cached returns a directory under bin/ that fill has populated. Later runs reuse it until
// one of the files in from changes. The calling package must be two levels below the module's root.
func Cached(t *testing.T, name string, from []string, fill func(dir string)) string {
	t.Helper()
	hash := sha256.New()
	for _, file := range from {
		b, err := os.ReadFile(filepath.Clean(file))
		if err != nil {
			t.Fatal(err)
		}
		hash.Write(b)
	}
	root, err := filepath.Abs("../../bin/cache")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(root, 0o750); err != nil {
		t.Fatal(err)
	}
	lock := flock.New(filepath.Join(root, name+".lock"))
	if _, err := lock.TryLockContext(t.Context(), 100*time.Millisecond); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = lock.Close() }()
	dir := filepath.Join(root, name+"-"+hex.EncodeToString(hash.Sum(nil))[:12])
	complete := filepath.Join(dir, ".complete")
	if _, err := os.Stat(complete); err == nil {
		return dir
	}
	if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o750)); err != nil {
		t.Fatal(err)
	}
	fill(dir)
	if err := os.WriteFile(complete, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}
