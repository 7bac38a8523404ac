package status

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/apitypes"
)

// delaySample is the number of attempts that the delay is measured on.
const delaySample = 200

// DeliveryDelay is the time from accepting an event to its receiver's response.
type DeliveryDelay struct {
	Deliveries int                `json:"deliveries" doc:"The number of deliveries measured: those among the 200 attempts of the newest events that were a delivery's first success."`
	P50MS      float64            `json:"p50_ms" doc:"The median delay in milliseconds."`
	P95MS      float64            `json:"p95_ms" doc:"The 95th percentile in milliseconds."`
	LatestAt   apitypes.Timestamp `json:"latest_at" doc:"When the latest of these deliveries arrived."`
}

// delay returns nil if there is nothing to measure.
func (s *Service) delay(ctx context.Context, v surehook.Viewer) (*DeliveryDelay, error) {
	sample, err := s.store.RecentDelays(ctx, v, delaySample)
	if err != nil {
		return nil, fmt.Errorf("measuring the delivery delay: %w", err)
	}
	if len(sample) == 0 {
		return nil, nil
	}
	var latest time.Time
	delays := make([]time.Duration, len(sample))
	for i, d := range sample {
		delays[i] = d.Delay
		if d.At.After(latest) {
			latest = d.At
		}
	}
	slices.Sort(delays)
	return &DeliveryDelay{Deliveries: len(delays), P50MS: percentile(delays, 50), P95MS: percentile(delays, 95), LatestAt: apitypes.Timestamp(latest)}, nil
}

// percentile uses the nearest rank of a sorted list that is not empty.
func percentile(sorted []time.Duration, percent int) float64 {
	rank := (len(sorted)*percent + 99) / 100
	return apitypes.Millis(sorted[rank-1])
}
