package endpoints

import (
	"errors"
	"net/http"

	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service"
)

// loadUndelivered counts the events that one button can send, if that would change anything.
func (p *Page) loadUndelivered(v *session.Visit) error {
	count, err := session.Call(v, v.Service.CountUndelivered, service.CountUndeliveredRequest{ByWebhook: p.Endpoint.Ref()})
	if refused, ok := errors.AsType[*forms.Problem](err); ok && refused.Status == http.StatusTooManyRequests {
		return nil // counting is an expensive request, and the page is useful without it
	}
	if err != nil {
		return err
	}
	if count.Failed+count.Skipped > 0 || p.awaitsRetry(count) {
		p.Undelivered = &count
	}
	return nil
}

// awaitsRetry tells pending retries from first attempts, which are about to be sent anyway.
func (p *Page) awaitsRetry(count service.Undelivered) bool {
	if count.Pending == 0 {
		return false
	}
	return p.Endpoint.State() == "failing" || !p.Next().IsZero()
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
	case p.Undelivered != nil && !p.Undelivered.Restricted:
		return "undelivered"
	}
	return "test"
}
