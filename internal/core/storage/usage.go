package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// Usage keeps the tenants' daily counts, and reads what enforcing their quotas needs.
type Usage interface {
	// AddUsage adds a batch to the stored counts and emits its notices, unless its writer has
	// already stored it. It returns the totals of batch.Watched afterwards.
	AddUsage(ctx context.Context, batch *UsageBatch) (UsageTotals, error)
	// UsageTotals returns the stored counts of some tenants' days.
	UsageTotals(ctx context.Context, keys []TenantDay) (UsageTotals, error)
	// ListUsage returns one page of a report.
	ListUsage(ctx context.Context, q UsageQuery) ([]UsageRow, error)
	// PruneUsage deletes some of the days that ended more than retention before a time. A tenant's
	// own retention applies if it is longer. It reports whether more such days may remain.
	PruneUsage(ctx context.Context, before time.Time, retention time.Duration) (more bool, err error)
	// WatchEnds sets the function that gets the changes to the delivery report, after the commit of each
	// transaction of this process that has some. f must return quickly, and must not keep the slice.
	WatchEnds(f func([]EndChange))

	// ReachedQuotas returns the notices at 100% of some tenants on a day, without Partner and Used.
	ReachedQuotas(ctx context.Context, day Day, tenants []string) ([]QuotaNotice, error)
	// Quotas returns the quotas of those tenants that have one. Nil selects all tenants.
	Quotas(ctx context.Context, tenants []string) (map[string]*surehook.Quota, error)
	// AcceptedIDs returns the IDs that belong to a tenant's events, in the outbox or past it.
	AcceptedIDs(ctx context.Context, tenant string, ids []string) ([]string, error)
}

// UsageCounts is an amount of usage.
type UsageCounts struct{ Events, Bytes, Deliveries, Attempts int64 }

// Plus returns the sum of c and other.
func (c UsageCounts) Plus(other UsageCounts) UsageCounts {
	return UsageCounts{
		Events:     c.Events + other.Events,
		Bytes:      c.Bytes + other.Bytes,
		Deliveries: c.Deliveries + other.Deliveries,
		Attempts:   c.Attempts + other.Attempts,
	}
}

// Day is a day in UTC, as the number of days since 1970.
type Day int64

const secondsPerDay = 24 * 60 * 60

// DayOf returns the day that contains t.
func DayOf(t time.Time) Day { return Day(t.Truncate(24*time.Hour).Unix() / secondsPerDay) }

// Start returns the midnight at which the day begins.
func (d Day) Start() time.Time { return time.Unix(int64(d)*secondsPerDay, 0).UTC() }

func (d Day) String() string { return d.Start().Format(time.DateOnly) }

// TenantDay is the period of a quota. The platform's own events have an empty Tenant.
type TenantDay struct {
	Tenant string
	Day    Day
}

// UsageTotals omits the days without usage.
type UsageTotals map[TenantDay]UsageCounts

// UsageRow is a tenant's usage on one day, or over the period of a ranking.
type UsageRow struct {
	TenantDay
	Partner string // under which the events were accepted; set only in a UsageBatch
	UsageCounts
	Report Report
	// Unreported means that Report is incomplete, because a release without it counted some of the usage.
	Unreported bool
}

// UsageBatch is one write of a process's counts. A process numbers its batches, so that it
// can repeat a write whose result it never learned.
type UsageBatch struct {
	Writer   string
	Sequence int64
	Rows     []UsageRow // with different tenants, days or partners
	Notices  []QuotaNotice
	Watched  []TenantDay
	NoWait   bool // see Locked
}

// QuotaNotice reports that a tenant has reached a percentage of a limit. The store emits
// one operational event for all notices that differ only in Used and Partner.
type QuotaNotice struct {
	TenantDay
	Partner     string
	Quota       string
	Percent     int
	Limit, Used int64
}

// UsageQuery selects a report. Without RankBy it has a row for each day and tenant, in that order.
type UsageQuery struct {
	Tenant, Partner string // empty selects all
	Since, Until    *Day   // Until is excluded; nil is no bound
	// SinceDeletion leaves out the days on which Tenant's ID belonged to a tenant that was deleted.
	SinceDeletion bool
	// RankBy is events, bytes, deliveries or attempts. The report then has one row for
	// each tenant, in descending order of that count.
	RankBy string
	After  *UsagePosition
	Limit  int
}

// UsagePosition is the last row of a page.
type UsagePosition struct {
	Value  int64 // its day, or in a ranking its count
	Tenant string
}
