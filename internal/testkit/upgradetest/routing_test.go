package upgradetest

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/surehook/surehook/engine"
)

func TestAStoredEventReachesOnlyTheEndpointsThatItNames(t *testing.T) {
	eachUpgrade(t, sixthRelease, engine.Options{}, func(t *testing.T, s *server) {
		s.resume(t, "addressed")
		compare(t, "the event at the named endpoint", s.received(t, "/addressed").ID(), "addressed-1")

		replay := s.call(t, "POST", s.webhook("unaddressed")+"/replay", `{"since":"1970-01-02T00:00:00Z"}`)
		compare(t, "events replayed to the other endpoint", replay["queued"], 0.0)
	})
}

func TestAStoredSentinelWaitsForItsRemainingSubjects(t *testing.T) {
	eachUpgrade(t, sixthRelease, engine.Options{APIOnly: true}, func(t *testing.T, s *server) {
		for _, step := range []struct{ subject, status string }{{"build:2", "active"}, {"build:3", "expired"}} {
			s.endSubject(t, step.subject)
			sentinel := s.call(t, "GET", "/sentinels/"+s.Endpoints["sentinel"], "")
			compare(t, "status after the end of "+step.subject, sentinel["status"], step.status)
		}
	})
}

// endSubject publishes a terminal event, which only a CloudEvent can be.
func (s *server) endSubject(t *testing.T, subject string) {
	t.Helper()
	event := `{"specversion":"1.0","id":"` + subject + `","source":"/ci","type":"build.finished","tenantid":"wayne","subject":"` + subject + `","terminal":true,"data":{}}`
	r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/v1/events", strings.NewReader(event))
	r.Header.Set("Authorization", "Bearer "+adminKey)
	r.Header.Set("Content-Type", "application/cloudevents+json")
	w := httptest.NewRecorder()
	s.handler.ServeHTTP(w, r)
	if w.Code != http.StatusAccepted {
		t.Fatalf("the end of %s got %d %s, want 202", subject, w.Code, w.Body)
	}
}
