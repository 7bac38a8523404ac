package dispatch

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

func TestWaitCoversExactlyTheEarlierTurns(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		tracked := newTurns(nil)
		earlier := tracked.begin()
		for range 2 { // the second wait must not forget the turn
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			err := tracked.wait(ctx)
			cancel()
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("got %v during a turn, want a timeout", err)
			}
		}

		result := make(chan error, 1)
		go func() { result <- tracked.wait(t.Context()) }()
		synctest.Wait()
		later := tracked.begin()
		defer later.Done()
		earlier.Done()
		if err := <-result; err != nil {
			t.Errorf("got %v, want no error while only a later turn runs", err)
		}
	})
}
