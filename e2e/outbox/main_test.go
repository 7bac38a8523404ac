package outbox_test

import (
	"flag"
	"os"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// patience only ends a hung test.
const patience = 2 * time.Minute

func TestMain(m *testing.M) {
	// These tests spend most of their time waiting for a poll or a measurement, so more of them
	// than there are cores can run at once. The command line overrides this default.
	if err := flag.Set("test.parallel", "12"); err != nil {
		panic(err)
	}
	os.Exit(pgserver.Main(m))
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
