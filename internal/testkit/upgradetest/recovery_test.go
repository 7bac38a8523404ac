package upgradetest

import (
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit"
)

func TestStoredRequestTransformAndOutageApply(t *testing.T) {
	eachUpgrade(t, fourthRelease, engine.Options{}, func(t *testing.T, s *server) {
		s.resume(t, "request")
		request := s.received(t, "/request/a7")
		compare(t, "method", strings.Fields(request.Line)[0], "DELETE")
		compare(t, "transformed header", request.Get("X-Id"), "a7")
		s.recoverOutage(t)
	})
}

// recoverOutage replays the events that an endpoint skipped while it was disabled.
func (s *server) recoverOutage(t *testing.T) {
	t.Helper()
	s.resume(t, "outage")
	s.call(t, "POST", s.webhook("outage")+"/replay", `{"status":"undelivered"}`)
	testkit.WaitFor(t, time.Minute, "the events that were skipped before the upgrade", func() bool {
		arrived := map[string]bool{}
		for _, r := range s.receiver.Requests() {
			arrived[r.ID()] = true
		}
		return arrived["outage-1"] && arrived["outage-2"]
	})
}
