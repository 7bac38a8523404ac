package tenants

import (
	"cmp"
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

// patchQuota adds the quota flags that are set to p. With reset, all limits return to their defaults.
func patchQuota(p *client.TenantPatch, f *pflag.FlagSet, reset bool) error {
	for _, flag := range quotaFlags {
		var limit *int64
		if f.Changed(flag.name) {
			var err error
			if limit, err = flag.read(f); err != nil {
				return err
			}
		}
		switch {
		case limit != nil:
			p.Quota = cmp.Or(p.Quota, &client.Quota{})
			*flag.limit(p.Quota) = limit
		case reset || f.Changed(flag.name):
			p.DefaultQuota = append(p.DefaultQuota, strings.ReplaceAll(flag.name, "-", "_"))
		}
	}
	return nil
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
