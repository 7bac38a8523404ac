package surehook

import (
	"fmt"
	"time"
)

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
