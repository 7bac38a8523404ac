package inbox

import (
	"context"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

func TestALockExcludesOnlyItsOwnInbox(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		var locks Locks
		for inbox := range int64(200) {
			unlock, err := locks.Lock(t.Context(), inbox)
			if err != nil {
				t.Fatal(err)
			}
			time.AfterFunc(time.Hour, unlock)
		}
		brief, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := locks.Lock(brief, 0); err == nil {
			t.Error("got a lock that was held, want the context's error")
		}
		if _, err := locks.Lock(t.Context(), 0); err != nil {
			t.Errorf("got %v, want the lock after its release", err)
		}
	})
}
