package tenants

import (
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/tenants"
)

// quotaField is one limit of a quota in the tenant form. Its name is the API's path,
// so that the service's errors appear beside it.
type quotaField struct {
	name, expected string
	parse          func(string) (int64, error)
	format         func(int64) string
	limit          func(*tenants.TenantQuota) **int64
}

var quotaFields = []quotaField{
	{name: "quota.events_per_day", expected: "a whole number", parse: parseQuotaCount, format: formatQuotaCount,
		limit: func(q *tenants.TenantQuota) **int64 { return &q.EventsPerDay }},
	{name: "quota.bytes_per_day", expected: "a size, such as 500MiB", parse: parse.Size, format: parse.FormatSize,
		limit: func(q *tenants.TenantQuota) **int64 { return &q.BytesPerDay }},
	{name: "quota.deliveries_per_day", expected: "a whole number", parse: parseQuotaCount, format: formatQuotaCount,
		limit: func(q *tenants.TenantQuota) **int64 { return &q.DeliveriesPerDay }},
}

func parseQuotaCount(text string) (int64, error) { return strconv.ParseInt(text, 10, 64) }

func formatQuotaCount(n int64) string { return strconv.FormatInt(n, 10) }

// text returns the field's value for a stored quota. It is empty for the server's default.
func (f quotaField) text(q *tenants.TenantQuota) string {
	if q == nil {
		return ""
	}
	limit := *f.limit(q)
	if limit == nil {
		return ""
	}
	return f.format(*limit)
}

// readQuota returns the form's whole quota if any of its limits was edited.
func readQuota(edit forms.Edit) (apitypes.Optional[tenants.TenantQuota], error) {
	var unchanged apitypes.Optional[tenants.TenantQuota]
	if !slices.ContainsFunc(quotaFields, func(f quotaField) bool { return edit.Changed(f.name) }) {
		return unchanged, nil
	}
	var quota tenants.TenantQuota
	for _, f := range quotaFields {
		text := strings.TrimSpace(edit.Get(f.name))
		if text == "" {
			continue
		}
		limit, err := f.parse(text)
		if err != nil {
			return unchanged, forms.Refused(map[string]string{f.name: "must be " + f.expected})
		}
		*f.limit(&quota) = &limit
	}
	return forms.Set(quota), nil
}
