package tenants

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/parse"
)

// quotaFlag is the flag of one limit in a tenant's quota.
type quotaFlag struct {
	name, help, expected string
	parse                func(string) (int64, error)
	limit                func(*client.Quota) **int64
}

var quotaFlags = []quotaFlag{
	{name: "events-per-day", help: "most events", expected: "a whole number", parse: parseCount,
		limit: func(q *client.Quota) **int64 { return &q.EventsPerDay }},
	{name: "bytes-per-day", help: "most event data, such as 500MiB,", expected: "a size such as 500MiB", parse: parse.Size,
		limit: func(q *client.Quota) **int64 { return &q.BytesPerDay }},
	{name: "deliveries-per-day", help: "most deliveries", expected: "a whole number", parse: parseCount,
		limit: func(q *client.Quota) **int64 { return &q.DeliveriesPerDay }},
}

func parseCount(text string) (int64, error) { return strconv.ParseInt(text, 10, 64) }

func addQuotaFlags(put *cobra.Command) {
	for _, flag := range quotaFlags {
		put.Flags().String(flag.name, "", flag.help+" in a UTC day; 0 for no limit, or default for the server's quota")
		put.MarkFlagsMutuallyExclusive(flag.name, "clear")
	}
}

// changedQuota applies the quota flags to a tenant's stored quota. It returns nil if none is set.
func changedQuota(ctx context.Context, api *client.Client, tenant string, f *pflag.FlagSet) (*client.Quota, error) {
	names := make([]string, len(quotaFlags))
	for i, flag := range quotaFlags {
		names[i] = flag.name
	}
	if !slices.ContainsFunc(names, f.Changed) {
		return nil, nil
	}
	current, err := kit.Stored(f, names, func() (client.Tenant, error) { return api.Tenant(ctx, tenant) })
	if err != nil {
		return nil, err
	}
	quota := current.Quota
	if quota == nil {
		quota = &client.Quota{}
	}
	for _, flag := range quotaFlags {
		if !f.Changed(flag.name) {
			continue
		}
		if *flag.limit(quota), err = flag.read(f); err != nil {
			return nil, err
		}
	}
	return quota, nil
}

// read returns the flag's limit, or nil for the server's default.
func (flag quotaFlag) read(f *pflag.FlagSet) (*int64, error) {
	text := parse.Trim(f.Lookup(flag.name).Value.String())
	if strings.EqualFold(text, "default") {
		return nil, nil
	}
	limit, err := flag.parse(text)
	if err != nil {
		return nil, kit.Usage("--%s must be %s, 0 for no limit, or default", flag.name, flag.expected)
	}
	return &limit, nil
}

// describeQuota lists the limits that replace the server's defaults.
func describeQuota(q *client.Quota) string {
	if q == nil {
		return ""
	}
	var limits []string
	for _, flag := range quotaFlags {
		unit := strings.TrimSuffix(flag.name, "-per-day")
		switch limit := *flag.limit(q); {
		case limit == nil:
		case *limit == 0:
			limits = append(limits, "unlimited "+unit)
		default:
			limits = append(limits, strconv.FormatInt(*limit, 10)+" "+unit)
		}
	}
	return strings.Join(limits, ", ")
}
