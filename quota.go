package surehook

import "fmt"

// MaxQuota is the highest value of a quota's limit. It is below 2^53, so every JSON
// client reads a limit exactly.
const MaxQuota = 1_000_000_000_000_000

// Quota limits what is accepted for a tenant in one UTC day. A nil limit uses the
// server's default, and 0 means no limit.
type Quota struct {
	EventsPerDay     *int64 `json:"events_per_day,omitempty"`
	BytesPerDay      *int64 `json:"bytes_per_day,omitempty"` // of event data
	DeliveriesPerDay *int64 `json:"deliveries_per_day,omitempty"`
}

// Validate returns an error if a limit is negative or above MaxQuota. A nil Quota is valid.
func (q *Quota) Validate() error {
	if q == nil {
		return nil
	}
	for _, limit := range []struct {
		field string
		value *int64
	}{
		{"quota.events_per_day", q.EventsPerDay},
		{"quota.bytes_per_day", q.BytesPerDay},
		{"quota.deliveries_per_day", q.DeliveriesPerDay},
	} {
		if limit.value == nil {
			continue
		}
		if *limit.value < 0 || *limit.value > MaxQuota {
			return Invalid(limit.field, fmt.Sprintf("must be 1 to %d, or 0 for no limit", int64(MaxQuota)))
		}
	}
	return nil
}
