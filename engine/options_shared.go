package engine

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook/engine/internal/membership"
)

// limits returns the options that delete data.
func (o *Options) limits() membership.Limits {
	return membership.Limits{Retain: period(o.Retain), AuditRetain: period(o.AuditRetain), KeepSentinels: period(o.KeepSentinels), SessionIdle: o.SessionIdle,
		InboxEvents: int64(max(o.InboxEvents, 0)), InboxBytes: max(o.InboxBytes, 0), SentinelQueue: int64(max(o.SentinelQueue, 0))}
}

// defaultPeriods are the retention periods of a new store.
var defaultPeriods = membership.Limits{Retain: 30 * 24 * time.Hour, KeepSentinels: 7 * 24 * time.Hour}

// period converts a retention option, in which zero is an omission and a negative value is forever.
func period(option time.Duration) time.Duration {
	if option == 0 {
		return membership.Omitted
	}
	return max(option, 0)
}

// sharedSettings returns the other options that make a delivery depend on which node handles
// it, by the names of their flags. Each node may have its own proxy and certificates, and a
// proxy's URL can hold a password, so only their presence is compared.
func (o *Options) sharedSettings() map[string]string {
	return map[string]string{
		"allow-networks":           describeList(o.AllowNetworks),
		"allow-http":               strconv.FormatBool(o.AllowHTTP),
		"egress-proxy":             describePresence(o.EgressProxy != nil),
		"ca-file":                  describePresence(o.RootCAs != nil),
		"client-cert":              describePresence(len(o.ClientCertificates) > 0),
		"default-concurrency":      strconv.Itoa(o.DefaultConcurrency),
		"default-profile":          cmp.Or(o.DefaultProfile, describePresence(false)),
		"text-fields":              describeList(o.TextFields),
		"text-bytes":               strconv.Itoa(o.MaxTextBytes),
		"carry-traceparent":        strconv.FormatBool(o.CarryTrace),
		"quota-events-per-day":     describeQuota(o.DefaultQuota.EventsPerDay),
		"quota-bytes-per-day":      describeQuota(o.DefaultQuota.BytesPerDay),
		"quota-deliveries-per-day": describeQuota(o.DefaultQuota.DeliveriesPerDay),
	}
}

// describeQuota gives no limit as 0, like the flags.
func describeQuota(limit *int64) string {
	if limit == nil {
		return "0"
	}
	return strconv.FormatInt(*limit, 10)
}

func describePresence(set bool) string {
	if set {
		return "set"
	}
	return "not set"
}

// describeList ignores the order of the items.
func describeList[T any](items []T) string {
	var texts []string
	for _, item := range items {
		texts = append(texts, fmt.Sprint(item))
	}
	slices.Sort(texts)
	return cmp.Or(strings.Join(slices.Compact(texts), ","), describePresence(false))
}
