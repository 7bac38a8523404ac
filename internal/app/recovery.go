package app

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
)

// checkRecoveryFiles keeps a supervisor's restart from replacing a lost store with
// an empty one, which would accept events and have no endpoints to deliver them to.
// A file in the parent directory may belong to another store, so it only causes a warning.
func checkRecoveryFiles(data string, log *slog.Logger) error {
	for _, dir := range []string{data, filepath.Join(data, "..")} {
		file := newestRecoveryFile(dir)
		switch {
		case file == "":
		case dir == data && missing(filepath.Join(data, StoreFile)):
			return fmt.Errorf("the store was deleted while it was in use, and its data was saved to %s: load it with surehook restore --force --data %s, or choose another directory with --data to start with an empty store", file, data)
		default:
			log.Warn("a recovery file holds the data of a deleted or replaced store; load it with surehook restore --force --data DIR, or delete it", "file", file)
		}
	}
	return nil
}

func newestRecoveryFile(dir string) (path string) {
	entries, _ := os.ReadDir(dir) // the directory may not exist yet
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), StoreFile+".recovered-") {
			path = filepath.Join(dir, entry.Name())
		}
	}
	return path
}
