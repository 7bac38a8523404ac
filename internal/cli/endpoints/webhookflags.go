package endpoints

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/parse"
)

// hookFlags holds the flags of endpoints create and update.
type hookFlags struct {
	in      client.WebhookInput
	waits   waits
	timeout time.Duration
	limits  client.Limits
	headers []string

	concurrency concurrencyFlag
	receiver    receiverFlags
}

// flagGroups are the sections of the help of endpoints create and update.
var flagGroups = []kit.FlagGroup{
	kit.Flags("Owner and labels", "partner platform uid metadata"),
	kit.Flags("Selecting events", "subject identity filter"),
	kit.Flags("Request format", "profile envelope signature method preset transform request-transform"),
	kit.Flags("Retries and limits", "waits attempts timeout success-status rate concurrency initial-concurrency ordering"),
	kit.Flags("Batches", "batch batch-max-events batch-max-wait"),
	kit.Flags("Authentication",
		"basic-auth-user basic-auth-password-file oauth2-token-url oauth2-client-id oauth2-secret-file oauth2-scope oauth2-audience oauth2-resource"),
	kit.Flags("TLS", "tls-ca-file tls-cert-file tls-key-file tls-max-version"),
	kit.Flags("Secondary signature", "secondary-signature secondary-secret-file secondary-header secondary-algorithm secondary-encoding "+
		"secondary-prefix secondary-content secondary-timestamp-header"),
	kit.Flags("AWS destinations", "destination aws-region aws-role-arn aws-access-key-id aws-secret-file aws-server-identity event-bus event-source"),
	kit.Flags("Pull inboxes", "pull session"),
}

func (h *hookFlags) add(cc *cobra.Command) {
	h.receiver.add(cc)
	f := cc.Flags()
	f.StringVar(&h.in.Description, "description", "", "description of the endpoint")
	f.StringVar(&h.in.UID, "uid", "", "your own name for the endpoint, unique within its scope")
	f.StringSliceVar(&h.in.EventTypes, "type", nil, "event types to subscribe to, such as order.paid or order.* (default: all)")
	f.StringSliceVar(&h.in.Subjects, "subject", nil, "receive only events about these subjects; a trailing * matches a prefix")
	f.StringSliceVar(&h.in.IdentityIDs, "identity", nil, "receive only events for these identities")
	f.StringVar(&h.in.Profile, "profile", "", "retry policy and wire format: standard, pylota, sentinel, purple-wolf, svix or a custom profile (default: the server's --default-profile)")
	f.StringVar(&h.in.Envelope, "envelope", "", "request body format: standard, payload, thin, cloudevents or pylota; with --profile purple-wolf: purple-wolf.audit/v1 or purple-wolf.audit/v2")
	f.StringArrayVar(&h.headers, "header", nil, "header added to each request, as 'Name: value'; may be repeated, and replaces all existing custom headers")
	f.Var(&h.waits, "waits", "retry delays, such as 5s,1m,1h, or \"default\" for the profile's schedule")
	f.IntVar(&h.limits.Attempts, "attempts", 0, "maximum attempts per delivery; 0 for the profile default")
	f.DurationVar(&h.timeout, "timeout", 0, "timeout per attempt; 0 for the profile default")
	f.Float64Var(&h.limits.RatePerSecond, "rate", 0, "maximum attempts per second; 0 for no limit")
	f.Var(&h.concurrency, "concurrency", "maximum concurrent requests, 1 to 256, or adaptive; 0 for the default")
	f.IntVar(&h.limits.InitialConcurrency, "initial-concurrency", 0, "concurrent requests with which a burst starts, 1 to 1024 and at most --concurrency; 0 for the default")
	f.StringVar(&h.in.Ordering, "ordering", "", "delivery order: sequence (in order for each owner; events without an owner are not ordered) or none (default)")
	kit.Offer(cc, "profile", "standard", "pylota", "sentinel", "purple-wolf", "svix")
	kit.Offer(cc, "envelope", "standard", "payload", "thin", "cloudevents", "pylota", "purple-wolf.audit/v1", "purple-wolf.audit/v2")
	kit.Offer(cc, "ordering", "none", "sequence")
}

// waits is a flag value for the retry delays. An empty list selects the profile's delays.
type waits []time.Duration

func (w *waits) String() string {
	parts := make([]string, len(*w))
	for i, d := range *w {
		parts[i] = d.String()
	}
	return strings.Join(parts, ",")
}

func (w *waits) Type() string { return "durations" }

// Set implements pflag.Value.
func (w *waits) Set(s string) error {
	*w = nil
	if s == "" || strings.EqualFold(s, "default") {
		return nil
	}
	for part := range strings.SplitSeq(s, ",") {
		d, err := parse.Duration(part)
		if err != nil || d < 0 {
			return errors.New("must be comma-separated durations, such as 5s,1m,1h, or default")
		}
		*w = append(*w, d)
	}
	return nil
}

// limitFlags are the flags that make up an endpoint's limits.
var limitFlags = append(slices.Clone(basicLimitFlags), "initial-concurrency")

// basicLimitFlags are enough to replace the limits with a key that cannot read them.
var basicLimitFlags = []string{"waits", "attempts", "timeout", "rate", "concurrency"}

// storedLimits reads the endpoint whose limits the omitted flags keep.
func storedLimits(f *pflag.FlagSet, get func() (client.Webhook, error)) (client.Webhook, error) {
	if w, err := kit.Stored(f, limitFlags, get); err == nil {
		return w, nil
	}
	return kit.Stored(f, basicLimitFlags, get)
}

func given(f *pflag.FlagSet, names []string) bool { return slices.ContainsFunc(names, f.Changed) }

// limitsOf returns the stored limits, overridden by the flags that are set.
func (h *hookFlags) limitsOf(f *pflag.FlagSet, stored client.Limits) *client.Limits {
	l := client.Limits{Attempts: h.limits.Attempts, TimeoutMS: int(h.timeout.Milliseconds()), RatePerSecond: h.limits.RatePerSecond, Concurrency: h.concurrency.limit}
	for _, w := range h.waits {
		l.WaitsMS = append(l.WaitsMS, int(w.Milliseconds()))
	}
	kit.Keep(f, "waits", &l.WaitsMS, stored.WaitsMS)
	kit.Keep(f, "attempts", &l.Attempts, stored.Attempts)
	kit.Keep(f, "timeout", &l.TimeoutMS, stored.TimeoutMS)
	kit.Keep(f, "rate", &l.RatePerSecond, stored.RatePerSecond)
	kit.Keep(f, "concurrency", &l.Concurrency, stored.Concurrency)
	if l.Concurrency > 0 { // an earlier choice must not prevent a lower cap
		stored.InitialConcurrency = min(stored.InitialConcurrency, l.Concurrency)
	}
	l.InitialConcurrency = h.limits.InitialConcurrency
	kit.Keep(f, "initial-concurrency", &l.InitialConcurrency, stored.InitialConcurrency)
	return &l
}

func (h *hookFlags) headersOf() (map[string]string, error) { return kit.ParseHeaders(h.headers) }

// patch returns an update with only the flags that are set.
func (h *hookFlags) patch(f *pflag.FlagSet) (p client.WebhookPatch, err error) {
	texts := map[string]struct {
		to   **string
		from *string
	}{"new-url": {&p.URL, &h.in.URL}, "description": {&p.Description, &h.in.Description}, "uid": {&p.UID, &h.in.UID}, "profile": {&p.Profile, &h.in.Profile}, "envelope": {&p.Envelope, &h.in.Envelope},
		"ordering": {&p.Ordering, &h.in.Ordering}}
	for name, t := range texts {
		if f.Changed(name) {
			*t.to = t.from
		}
	}
	lists := map[string]struct {
		to   **[]string
		from *[]string
	}{"type": {&p.EventTypes, &h.in.EventTypes}, "subject": {&p.Subjects, &h.in.Subjects}, "identity": {&p.IdentityIDs, &h.in.IdentityIDs}}
	for name, l := range lists {
		if f.Changed(name) {
			*l.to = l.from
		}
	}
	if f.Changed("header") {
		headers, err := h.headersOf()
		if err != nil {
			return p, err
		}
		p.Headers = &headers
	}
	return p, nil
}
