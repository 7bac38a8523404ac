package mysqlserver

import (
	"errors"
	"os"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

func TestRestartKeepsCommittedRowsAndOptions(t *testing.T) {
	testkit.SkipUnderRace(t, "it tests another program")
	s := New(t, "--max-connections=77")
	db, err := s.Open(s.Database(t))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = db.Close() }()
	db.SetMaxIdleConns(0)
	if _, err := db.ExecContext(t.Context(), "CREATE TABLE numbers (n int); INSERT INTO numbers VALUES (5)"); err != nil {
		t.Fatal(err)
	}
	if err := s.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	var got string
	if err := db.QueryRowContext(t.Context(), "SELECT concat(n, ' ', @@max_connections) FROM numbers").Scan(&got); err != nil {
		t.Fatal(err)
	}
	if want := "5 77"; got != want {
		t.Errorf("the row and max_connections are %q after a restart, want %q", got, want)
	}
}

func TestGuardRemovesARunningServer(t *testing.T) {
	testkit.SkipUnderRace(t, "it tests another program")
	s := New(t)
	// This closes the guard's input, as the end of the test process would.
	if err := s.guard.cleanUp(); err != nil {
		t.Fatal(err)
	}
	<-s.exited
	if _, err := os.Stat(s.dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("stat of the server's directory returned %v, want it to be missing", err)
	}
}
