package sqlite

import (
	"testing"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

func TestStore(t *testing.T) {
	storetest.Run(t, func(t *testing.T, clock *storetest.Clock) (storage.Store, func() storage.Store) {
		path := migratedFile(t)
		s := reopenable(t, path, Options{Now: clock.Now, FreeFloor: -1})
		return s(), func() storage.Store { return s() }
	})
}

// reopenable gives a function that opens the file, closing it before if it is
// open, so that the next process's life begins.
func reopenable(t *testing.T, path string, opt Options) func() *Store {
	var s *Store
	shut := func() {
		if s == nil {
			return
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
	t.Cleanup(shut)
	return func() *Store {
		shut()
		var err error
		if s, err = Open(t.Context(), path, opt); err != nil {
			t.Fatal(err)
		}
		return s
	}
}
