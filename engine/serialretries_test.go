package engine_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/testkit"
)

func TestAPurpleWolfOutageCostsFewAttempts(t *testing.T) {
	const maxAttempts = 80 // about a dozen find the outage, and probes soon are seconds apart
	testkit.Bubble(t, func(t *testing.T) {
		down := tenantCase{profile: "purple-wolf", statuses: []int{http.StatusServiceUnavailable}, events: 100, owners: 1}
		e := startCustomers(t, []tenantCase{down})
		<-time.After(5 * time.Minute)
		endpoints, err := e.Store().ListEndpoints(t.Context(), surehook.EndpointFilter{}, surehook.Page{Limit: 1})
		if err != nil {
			t.Fatal(err)
		}
		letters, err := engineparts.Of(e).Store.CountDeadLetters(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		attempts := endpoints[0].Health.ConsecutiveFailures
		if dead := letters[endpoints[0].Key]; dead > 0 || attempts == 0 || attempts > maxAttempts {
			t.Errorf("%d attempts and %d dead letters, want 1 to %d attempts and no dead letter", attempts, dead, maxAttempts)
		}
	})
}
