package tenants

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

// ListUsageRequest is the input of ListUsage.
type ListUsageRequest struct {
	TenantID  string    `query:"tenant_id" maxLength:"200" doc:"Only this tenant's usage."`
	PartnerID string    `query:"partner_id" maxLength:"200" doc:"Only events that were accepted while their tenant belonged to this partner."`
	Since     time.Time `query:"since" doc:"The first day, as a date such as 2026-01-01. A time selects the whole UTC day that contains it."`
	Until     time.Time `query:"until" doc:"The day after the last one, as a date. A time selects the UTC day that contains it, and that day is not included."`
	GroupBy   string    `query:"group_by" enum:"day,tenant" doc:"With tenant, the result is a ranking with one item for each tenant. The default is day, unless sort is set."`
	Sort      string    `query:"sort" enum:"events,bytes,deliveries,attempts" doc:"The count by which tenants are ranked, largest first. The default is events."`
	Cursor    string    `query:"cursor" maxLength:"512" doc:"The value of next from the previous page."`
	Limit     int       `query:"limit" minimum:"1" maximum:"1000" default:"100" doc:"The maximum number of items to return."`
}

// UsageView is a tenant's usage on one day, or over the period of a ranking.
type UsageView struct {
	TenantID   apitypes.NullString `json:"tenant_id" doc:"The tenant's ID. It is null for events without a tenant."`
	Day        string              `json:"day,omitempty" format:"date" doc:"The day in UTC. It is absent in a ranking."`
	Events     int64               `json:"events" doc:"Accepted events, without duplicates."`
	Bytes      int64               `json:"bytes" doc:"The size of their data."`
	Deliveries int64               `json:"deliveries" doc:"The deliveries that they caused: one for each endpoint that subscribes to the event, unless its filter rejects it."`
	Attempts   int64               `json:"attempts" doc:"Delivery attempts, including retries and replays."`

	Report        *DeliveryReport `json:"report,omitempty" doc:"How the deliveries of these events have ended so far. It is absent if the item includes a day from before the upgrade to a release that counts this."`
	QuotasReached []string        `json:"quotas_reached,omitempty" doc:"The limits that the tenant has reached today, such as events_per_day. Only an item that includes today has them."`
}

// ListUsage returns daily usage by day and tenant, or ranks tenants over a period.
func (s *Service) ListUsage(ctx context.Context, c *access.Principal, in ListUsageRequest) (*paging.List[UsageView], error) {
	if err := s.gate.Begin(c, operation.ListUsage, &in); err != nil {
		return nil, err
	}
	q, err := in.query()
	if err != nil {
		return nil, err
	}
	resolve := c.Scope
	if c.Partner() != "" {
		resolve = c.TenantID // a partner keeps the usage of its former tenants
	}
	if q.Tenant, err = resolve(in.TenantID); err != nil {
		return nil, err
	}
	q.SinceDeletion = c.Tenant() != "" // only the platform and partners bill for a deleted tenant
	q.Partner = cmp.Or(in.PartnerID, c.Partner())
	if c.Partner() != "" && q.Partner != c.Partner() {
		return nil, &access.PermissionError{Required: surehook.PermAdmin, Scope: "platform"}
	}
	rows, err := s.store.ListUsage(ctx, q)
	if err != nil {
		return nil, err
	}
	if len(rows) == 0 && c.Tenant() == "" && c.Partner() == "" { // other keys may not learn a deleted application's ID
		if err := s.refuseDeletedUID(ctx, q.Tenant); err != nil {
			return nil, err
		}
	}
	out := &paging.List[UsageView]{}
	if len(rows) > in.Limit {
		rows = rows[:in.Limit]
		out.Next = usageCursor(q.RankBy, rows[in.Limit-1])
	}
	out.Items = make([]UsageView, len(rows))
	for i, r := range rows {
		out.Items[i] = UsageView{TenantID: apitypes.NullString(r.Tenant), Events: r.Events, Bytes: r.Bytes, Deliveries: r.Deliveries, Attempts: r.Attempts}
		if !r.Unreported {
			out.Items[i].Report = viewReport(r.Report)
		}
		if q.RankBy == "" {
			out.Items[i].Day = r.Day.String()
		}
	}
	return out, s.markReachedQuotas(ctx, q, out.Items)
}

// markReachedQuotas sets QuotasReached in the items that include today.
func (s *Service) markReachedQuotas(ctx context.Context, q storage.UsageQuery, items []UsageView) error {
	today := storage.DayOf(s.now())
	if q.Until != nil && *q.Until <= today {
		return nil
	}
	current := map[string]*UsageView{}
	for i, u := range items {
		if u.Day == "" || u.Day == today.String() {
			current[string(u.TenantID)] = &items[i]
		}
	}
	if len(current) == 0 {
		return nil
	}
	reached, err := engineparts.Of(s.e).ReachedQuotas(ctx, slices.Collect(maps.Keys(current)))
	for _, n := range reached {
		if u := current[n.Tenant]; q.Partner == "" || q.Partner == n.Partner { // not for a former partner
			u.QuotasReached = append(u.QuotasReached, n.Quota)
		}
	}
	return err
}

// query returns the report without its scope.
func (in *ListUsageRequest) query() (q storage.UsageQuery, err error) {
	q.Limit = in.Limit + 1 // one more shows whether another page follows
	q.RankBy = in.Sort
	switch {
	case in.GroupBy == "tenant":
		q.RankBy = cmp.Or(in.Sort, "events")
	case in.GroupBy == "day" && in.Sort != "":
		return q, surehook.Invalid("sort", "ranks tenants, so it cannot be combined with group_by=day")
	}
	if !in.Since.IsZero() {
		q.Since = new(storage.DayOf(in.Since))
	}
	if !in.Until.IsZero() {
		// Both bounds are rounded down, so that adjacent periods never share a day.
		q.Until = new(storage.DayOf(in.Until))
		if q.Since != nil && *q.Until <= *q.Since {
			return q, surehook.Invalid("until", "must be on a later day in UTC than since; it is excluded, so for one day use the next day")
		}
	}
	if in.Cursor != "" {
		q.After, err = parseUsageCursor(q.RankBy, in.Cursor)
	}
	return q, err
}

// A usage cursor is a check, the row's day or count, and its tenant.
const usageCursorHead = paging.ChecksumLen + 8

func usageCursor(rankBy string, last storage.UsageRow) string {
	value := map[string]int64{"": int64(last.Day), "events": last.Events, "bytes": last.Bytes, "deliveries": last.Deliveries, "attempts": last.Attempts}[rankBy]
	position := append(binary.BigEndian.AppendUint64(nil, uint64(value)), last.Tenant...)
	return base64.RawURLEncoding.EncodeToString(append(paging.Checksum("usage"+rankBy, position), position...))
}

func parseUsageCursor(rankBy, cursor string) (*storage.UsagePosition, error) {
	b, err := base64.RawURLEncoding.Strict().DecodeString(cursor)
	if err != nil {
		return nil, paging.InvalidCursor()
	}
	if len(b) < usageCursorHead || string(paging.Checksum("usage"+rankBy, b[paging.ChecksumLen:])) != string(b[:paging.ChecksumLen]) {
		return nil, paging.InvalidCursor()
	}
	value := int64(binary.BigEndian.Uint64(b[paging.ChecksumLen:]))
	return &storage.UsagePosition{Value: value, Tenant: string(b[usageCursorHead:])}, nil
}
