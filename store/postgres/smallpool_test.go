package postgres

import (
	"testing"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

// A call that waits for a second connection while it holds one can deadlock a pool
// of any size under load. With one connection, it always does.
func TestStoreWithOneConnection(t *testing.T) {
	run := storetest.Run
	if !testkit.Full() {
		run = storetest.Model
		few(t, "rapid.checks", "3")
	}
	run(t, func(t *testing.T, clock *storetest.Clock) (storage.Store, func() storage.Store) {
		open := reopenable(t, timed(t, clock), Options{MaxConns: 1})
		return open(), func() storage.Store { return open() }
	})
}
