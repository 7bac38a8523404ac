package traffic

import (
	"net"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

func TestOnlyOpenConnectionsHaveAnAge(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		var tracker connectionTracker
		for _, states := range [][]http.ConnState{
			{http.StateActive, http.StateIdle},
			{http.StateActive, http.StateClosed},
			{http.StateActive, http.StateHijacked},
			{http.StateActive},
		} {
			conn := new(net.TCPConn)
			tracker.observe(conn, http.StateNew)
			sleep(t.Context(), time.Minute)
			for _, state := range states {
				tracker.observe(conn, state)
			}
		}
		got := slices.Sorted(slices.Values(tracker.ages()))
		if want := []time.Duration{time.Minute, 4 * time.Minute}; !slices.Equal(got, want) {
			t.Errorf("the ages are %v, want %v", got, want)
		}
		if total := tracker.total(); total != 4 {
			t.Errorf("%d connections were accepted, want 4", total)
		}
	})
}
