package console

import (
	"time"

	"github.com/surehook/surehook/internal/service"
)

// skipped counts the events that an endpoint's last outage left undelivered.
type skipped service.SkippedView

// From is the start of the replay that sends the events, or empty if there are none.
func (s skipped) From() string {
	if s.Since.IsZero() {
		return ""
	}
	return s.Since.Time().Format("2006-01-02T15:04:05.000Z")
}

// AcceptedFrom is the replay's accepted_since, or empty.
func (s skipped) AcceptedFrom() string {
	if s.AcceptedSince == nil {
		return ""
	}
	return s.AcceptedSince.Format(time.RFC3339Nano)
}

// loadSkipped counts only after an action that can enable the endpoint, because
// counting may take seconds.
func (p *endpointPage) loadSkipped(v *visit) error {
	if !p.Endpoint.Enabled {
		return nil
	}
	if p.Tested == nil && v.query("done") != "enabled" {
		return nil
	}
	found, err := call(v, v.svc.CountSkipped, p.Endpoint.ref())
	p.Skipped = skipped(found)
	return err
}
