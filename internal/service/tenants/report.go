package tenants

import (
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

// DeliveryReport counts deliveries by how they ended. Each is in one of succeeded, failed, expired and canceled.
type DeliveryReport struct {
	Succeeded             int64 `json:"succeeded" doc:"Deliveries that have succeeded, including by a retry or a replay."`
	SucceededFirstAttempt int64 `json:"succeeded_first_attempt" doc:"The part of succeeded that needed only one attempt."`
	Failed                int64 `json:"failed" doc:"Deliveries that failed permanently, and have not succeeded since."`
	Expired               int64 `json:"expired" doc:"Deliveries whose event became too old or was erased before they succeeded."`
	Canceled              int64 `json:"canceled" doc:"Deliveries that were canceled, or were pending when their endpoint or tenant was deleted."`

	P50MS *int64 `json:"p50_ms" doc:"The median time from publishing to delivery in milliseconds, within 5% plus 1 ms. A scheduled event's time starts when it is due. It is null if nothing succeeded."`
	P95MS *int64 `json:"p95_ms" doc:"The 95th percentile of that time."`
	P99MS *int64 `json:"p99_ms" doc:"The 99th percentile of that time."`
}

func viewReport(r storage.Report) *DeliveryReport {
	percentile := func(percent int64) *int64 {
		if len(r.Delays) == 0 {
			return nil
		}
		return new(r.Delays.Percentile(percent).Round(time.Millisecond).Milliseconds())
	}
	return &DeliveryReport{Succeeded: r.Succeeded, SucceededFirstAttempt: r.FirstAttempt, Failed: r.Failed, Expired: r.Expired, Canceled: r.Canceled,
		P50MS: percentile(50), P95MS: percentile(95), P99MS: percentile(99)}
}
