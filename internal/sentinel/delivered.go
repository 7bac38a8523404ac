package sentinel

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
)

// keepDelivered is how long a delivered event stays in a webhook target's DeliveryStatus.
const keepDelivered = 24 * time.Hour

// nothingToReport reports whether a webhook target has nothing pending, dead or recently delivered.
func (s *Service) nothingToReport(ep *surehook.Endpoint, d storage.SentinelDelivery) bool {
	if ep.Pulled() || d.Pending > 0 || d.Dead > 0 {
		return false
	}
	if d.Last == nil || d.Last.Status != surehook.AttemptSucceeded {
		return false
	}
	return storage.Now(engineparts.Of(s.e).Store, time.Now).Sub(d.Last.CreatedAt) >= keepDelivered
}
