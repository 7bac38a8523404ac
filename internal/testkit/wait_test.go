package testkit

import (
	"testing"
	"time"
)

func TestEventuallyPollsUntilTheTimeout(t *testing.T) {
	Bubble(t, func(t *testing.T) {
		for delay, want := range map[time.Duration]bool{0: true, time.Second / 2: true, 2 * time.Second: false} {
			start := time.Now()
			if got := Eventually(time.Second, func() bool { return time.Since(start) >= delay }); got != want {
				t.Errorf("condition holds after %v: got %v, want %v", delay, got, want)
			}
		}
	})
}
