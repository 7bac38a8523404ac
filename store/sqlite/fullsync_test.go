package sqlite

import (
	"path/filepath"
	"testing"
)

// On macOS, only these settings make a sync survive a power failure.
func TestWriterAsksForFullSyncs(t *testing.T) {
	for _, sync := range []Sync{Full, Normal} {
		c, err := open(filepath.Join(t.TempDir(), "surehook.db"), false, 64, sync)
		if err != nil {
			t.Fatal(err)
		}
		for _, pragma := range []string{"fullfsync", "checkpoint_fullfsync"} {
			if on, err := c.int64(`PRAGMA ` + pragma); on != 1 {
				t.Errorf("with synchronous = %s, %s is %d: %v", sync, pragma, on, err)
			}
		}
		if err := c.close(); err != nil {
			t.Error(err)
		}
	}
}
