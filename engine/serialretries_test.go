package engine_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// A wrapped store cannot claim a chosen event, so its endpoints must fall back to ordinary probes.
func TestAPurpleWolfOutageCostsFewAttemptsOnAnyStore(t *testing.T) {
	const maxAttempts = 80 // about a dozen find the outage, and probes soon are seconds apart
	for name, change := range map[string]func(*engine.Options){
		"built-in": func(*engine.Options) {},
		"wrapped":  func(o *engine.Options) { o.Store = enginetest.Wrap(o.Store) },
	} {
		t.Run(name, func(t *testing.T) {
			testkit.Bubble(t, func(t *testing.T) {
				down := tenantCase{profile: "purple-wolf", statuses: []int{http.StatusServiceUnavailable}, events: 100, owners: 1}
				e := startCustomers(t, []tenantCase{down}, change)
				<-time.After(5 * time.Minute)
				endpoints, err := e.Store().ListEndpoints(t.Context(), surehook.EndpointFilter{}, surehook.Page{Limit: 1})
				if err != nil {
					t.Fatal(err)
				}
				letters, err := e.Store().CountDeadLetters(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				attempts := endpoints[0].Health.ConsecutiveFailures
				if dead := letters[endpoints[0].Key]; dead > 0 || attempts == 0 || attempts > maxAttempts {
					t.Errorf("%d attempts and %d dead letters, want 1 to %d attempts and no dead letter", attempts, dead, maxAttempts)
				}
			})
		})
	}
}
