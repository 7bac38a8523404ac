package app

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/surehook/surehook/internal/core/system/durable"
)

// PrepareDataDir keeps a new or empty data directory out of Git. A directory that has
// other files may be a project's own, so it is left alone.
//
// It reports no error: a directory that cannot be written gets no key and no store either,
// and the code that needs one explains the failure.
func PrepareDataDir(dir string) {
	entries, err := os.ReadDir(dir)
	if len(entries) > 0 || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return
	}
	if os.MkdirAll(dir, 0o700) == nil {
		_ = durable.Create(filepath.Join(dir, ".gitignore"), []byte("*\n"))
	}
}
