package endpoints

import (
	"errors"
	"net/http"

	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/history"
)

// loadUndelivered counts the events that one button can send, if that would change anything.
func (p *Page) loadUndelivered(v *session.Visit) error {
	found, err := session.Call(v, v.Service.History.CountUndelivered, history.CountUndeliveredRequest{ByWebhook: p.Endpoint.Ref()})
	if refused, ok := errors.AsType[*forms.Problem](err); ok && refused.Status == http.StatusTooManyRequests {
		return nil // counting is an expensive request, and the page is useful without it
	}
	if err != nil {
		return err
	}
	// Skipped events that cannot be sent need no notice, because nothing would end it.
	if found.Failed.Any() || found.Sendable().Min() > found.Pending.Min() || p.awaitsRetry(found) {
		p.Undelivered = &found
	}
	return nil
}

// awaitsRetry tells pending retries from first attempts, which are about to be sent anyway.
func (p *Page) awaitsRetry(found history.Undelivered) bool {
	if !found.Pending.Any() {
		return false
	}
	return p.Endpoint.HasErrors() || !p.Next().IsZero()
}

// CanSendAll reports that some undelivered events can be sent, and that the user may send them.
func (p Page) CanSendAll() bool {
	return p.Undelivered != nil && !p.Undelivered.Restricted && p.Undelivered.Sendable() != count.Exact(0)
}

// Primary names the action that the endpoint needs most. Only its button is emphasized.
func (p Page) Primary() string {
	switch {
	case p.Endpoint.CanEnable():
		return "enable"
	case p.Endpoint.State() == "disabled":
		return "test"
	case p.Endpoint.State() == "paused":
		return "resume"
	case p.CanSendAll():
		return "undelivered"
	}
	return "test"
}

// EnablingReorders reports whether new events would overtake those that an ordered endpoint skips.
// It holds before the first skipped event too, because the page can stay open.
func (p Page) EnablingReorders() bool {
	return p.Endpoint.Ordering == "sequence" && p.Endpoint.CanEnable()
}

// Notice returns the heading of the page's only notice, or "" if there is nothing to report.
func (p Page) Notice() string {
	if trouble := p.Trouble(); trouble != "" {
		return trouble
	}
	if p.Tab != "overview" {
		return ""
	}
	if p.Undelivered != nil || p.Waits() || p.Endpoint.ExpiredDeliveries > 0 {
		return "Not delivered"
	}
	return ""
}

// Trouble names the most important reason why events do not arrive as expected, or is empty.
func (p Page) Trouble() string {
	switch {
	case !p.Endpoint.Enabled:
		return "Disabled"
	case p.Endpoint.Paused:
		return "Paused"
	case p.Lane.Held || p.Endpoint.ProfileMissing():
		return "On hold"
	case p.Tab == "overview" && p.Endpoint.HasErrors():
		return p.Endpoint.ErrorHeading()
	case p.Tab == "overview" && len(p.Endpoint.Warnings) > 0:
		return "Needs attention"
	}
	return ""
}

// Waits reports pending deliveries. An inbox shows its own count.
func (p Page) Waits() bool { return p.Pending.Deliveries.Any() && !p.Endpoint.Pulled() }

// slowedAfter is the number of consecutive failures that opens an endpoint's breaker.
const slowedAfter = 10

// Slowed reports that the breaker is open, or probably is on the node that sends, unless the
// pending deliveries already give that as their reason.
func (p Page) Slowed() bool {
	if !p.Endpoint.Active() || p.Endpoint.ConsecutiveFailures < slowedAfter {
		return false
	}
	if p.Waits() && p.Lane.Waiting == "breaker" {
		return false
	}
	return !p.Lane.Here || p.Lane.Breaker != "closed"
}
