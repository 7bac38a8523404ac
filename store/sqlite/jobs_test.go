package sqlite

import (
	"os"
	"path/filepath"
	"testing"
)

func TestAReserveThatCannotBeCreatedFailsItsJob(t *testing.T) {
	path := filepath.Join(t.TempDir(), "surehook.db")
	if err := os.Mkdir(path+".reserve", 0o700); err != nil {
		t.Fatal(err)
	}
	s := reopenable(t, path, Options{FreeFloor: 1})()
	if err := s.Jobs().RunNow(t.Context(), "disk reserve"); err == nil {
		t.Error("the job succeeded, want the error of the reserve file")
	}
}
