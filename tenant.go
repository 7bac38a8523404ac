package surehook

import (
	"fmt"
	"time"
)

// Tenant is a customer of the platform; it may belong to one partner.
type Tenant struct {
	Key        int64
	ID         string
	Name       string
	Partner    string
	EventsDays int // how long its events are kept; 0: the engine's Retain applies
	CreatedAt  time.Time

	// Metadata is a pointer so that Tenant stays comparable. Saving nil keeps the
	// stored metadata, and an empty map removes it.
	Metadata *map[string]string
	// ContactEmails holds up to five addresses that a server tells about failing endpoints.
	// Saving nil keeps the stored ones, and an empty list removes them.
	ContactEmails *[]string
	// TextBytes replaces the engine's MaxTextBytes for the tenant's events, up to 64 KiB.
	// Saving nil keeps the stored limit, and 0 removes it.
	TextBytes *int
	// Quota replaces the server's default quota. Saving nil keeps the stored quota, an
	// empty Quota removes it, and any other replaces all of its limits.
	Quota *Quota
	// Suspended holds the tenant's deliveries, and makes a server refuse its credentials.
	// Saving nil keeps the stored status. An active tenant is read with nil.
	Suspended *bool

	// Only the Svix API sets these fields. PutTenant keeps their stored values.
	UID          string // a unique, changeable alias of ID
	ThrottleRate int    // stored for clients, and not enforced
	UpdatedAt    time.Time
}

// IsSuspended reports whether Suspended is set and true.
func (t *Tenant) IsSuspended() bool { return t.Suspended != nil && *t.Suspended }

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

// TenantQuota is the code of an event that was refused because of its tenant's daily quota.
const TenantQuota ErrorCode = "tenant_quota"

// QuotaError refuses an event that does not fit in its tenant's quota. Its code is TenantQuota.
type QuotaError struct {
	Quota      string // events_per_day, bytes_per_day or deliveries_per_day
	Limit      int64
	ResetsAt   time.Time // the next midnight in UTC
	RetryAfter int       // seconds from the refusal until ResetsAt, rounded up
}

func (e *QuotaError) Error() string {
	return fmt.Sprintf("the event would exceed the tenant's quota of %d %s, which resets at %s",
		e.Limit, e.Quota, e.ResetsAt.Format(time.RFC3339))
}

func (e *QuotaError) Unwrap() error { return &Error{Code: TenantQuota, Message: e.Error()} }

// Types of the operational events about quotas. Their data is an OperationalData.
const (
	TypeQuotaWarning = OperationalPrefix + "tenant.quota_warning"
	TypeQuotaReached = OperationalPrefix + "tenant.quota_reached"
)

func quotaEventTypes() []EventType {
	const example = `{"tenant_id":"acme","day":"2026-01-15","quota":"events_per_day","percent":%d,"limit":10000,"used":%d}`
	return []EventType{
		{Name: TypeQuotaWarning, Description: "A tenant has used 80% of a daily quota.", Example: fmt.Appendf(nil, example, 80, 8012)},
		{Name: TypeQuotaReached, Description: "A tenant has used all of a daily quota, or an event did not fit in it.", Example: fmt.Appendf(nil, example, 100, 10000)},
	}
}
