package endpoints

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/deliveries"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// Cmd returns the endpoints command.
func Cmd(c *kit.CLI) *cobra.Command {
	hooks := &cobra.Command{Use: "endpoints", Short: "Manage endpoints, the URLs that receive events", RunE: kit.Group}
	hooks.AddCommand(hookCreateCmd(c), hookListCmd(c), hookGetCmd(c), hookUpdateCmd(c), hookDeleteCmd(c), hookRotateCmd(c),
		hookPauseCmd(c), hookResumeCmd(c), hookTestCmd(c), hookCheckCmd(c), hookPreviewCmd(c), deliveries.EndpointReplayCmd(c), deliveries.EndpointAttemptsCmd(c), deliveries.EndpointStatsCmd(c), hookConcurrencyCmd(c),
		hookDestinationSetupCmd(c))
	return hooks
}

func hookCreateCmd(c *kit.CLI) *cobra.Command {
	var h hookFlags
	var existing string
	var pull bool
	cc := &cobra.Command{
		Use:   "create [URL]",
		Short: "Create an endpoint and print its signing secret once",
		Long: `Create an endpoint and print its signing secret. The secret is shown only once. To
reuse an existing secret, pass --secret-file. With --signature v1a, the public
key is printed instead.

Use --tenant for a customer's endpoint, --partner for a partner's, or --platform for your
own, which receives every tenant's events. A tenant's key implies its tenant.

With --destination, the URL is an SQS queue, an S3 bucket or EventBridge's service endpoint.
With --pull, the endpoint has no URL or secret. Read its events with surehook pull.`,
		Example: "  surehook endpoints create https://hooks.example.com/in --tenant acme --type 'order.*'",
		Args:    urlUnless(&pull),
	}
	h.add(cc)
	f := cc.Flags()
	f.BoolVar(&pull, "pull", false, "keep events in an inbox until they are pulled")
	f.StringVar(&h.in.SessionID, "session", "", "with --pull: use this session's inbox")
	f.StringVar(&h.in.TenantID, "tenant", "", "tenant that owns the endpoint and whose events it receives")
	f.StringVar(&h.in.PartnerID, "partner", "", "partner that owns the endpoint and whose tenants' events it receives")
	f.BoolVar(&h.in.Platform, "platform", false, "receive every tenant's events, and those without a tenant")
	f.StringVar(&h.in.Signature, "signature", "", "signature version: v1 (HMAC) or v1a (Ed25519)")
	f.StringVar(&existing, "secret-file", "", "file with an existing secret; - for standard input")
	kit.Offer(cc, "signature", "v1", "v1a")
	cc.RunE = c.Through(func(ctx context.Context, api *client.Client, args []string) error {
		files := c.FilesOf(f)
		err := h.receiver.create(files, &h.in)
		if err != nil {
			return err
		}
		if pull {
			h.in.Target = "pull"
		} else {
			h.in.URL = args[0]
		}
		if given(f, limitFlags) {
			h.in.Limits = h.limitsOf(f, client.Limits{})
		}
		if h.in.Headers, err = h.headersOf(); err != nil {
			return err
		}
		if existing != "" {
			h.in.Secret = files.FirstSigningSecret("secret-file")
			if files.Err != nil {
				return files.Err
			}
		}
		made, err := api.CreateWebhook(ctx, h.in)
		if err != nil {
			return urlHint(ctx, err, h.in.URL)
		}
		if existing != "" {
			made.Secret = ""
		}
		if err := hook(c, made); err != nil {
			return err
		}
		if pull {
			c.Hint("Read its events with: surehook pull %s", made.ID)
			return nil
		}
		c.Hint("Send a test event with: surehook endpoints test %s", made.ID)
		return nil
	})
	c.GroupFlags(cc, "tenant type description uid header secret-file", flagGroups...)
	return cc
}

// pulled is the target that isn't the usual one.
func pulled(w client.Webhook) string {
	if w.Target == "pull" {
		return w.Target
	}
	return ""
}

// urlUnless takes a URL, or nothing where events are pulled.
func urlUnless(pull *bool) cobra.PositionalArgs {
	return func(cc *cobra.Command, args []string) error {
		if *pull {
			return kit.Exactly()(cc, args)
		}
		return kit.Exactly("URL")(cc, args)
	}
}

// hook shows one endpoint.
func hook(c *kit.CLI, w client.Webhook, more ...string) error {
	c.WarnAll(w.Warnings)
	if c.JSON {
		return c.Out.Value(w)
	}
	failures := ""
	if n := w.ConsecutiveFailures + w.ExpressionFailures; n > 0 {
		failures = fmt.Sprintf("%d in a row", n)
	}
	if w.ExpressionFailures > 0 {
		failures += fmt.Sprintf(", %d caused by the filter or transform", w.ExpressionFailures)
	}
	expired := ""
	if w.ExpiredDeliveries > 0 {
		expired = fmt.Sprintf("%d, last at %s", w.ExpiredDeliveries, kit.Moment(kit.Deref(w.LastExpiredAt)))
	}
	if err := c.Out.Fields(slices.Concat([]string{"id", w.ID, "uid", w.UID, "target", pulled(w), "url", w.URL, "state", hookState(w), "scope", w.Scope, "tenant", kit.Deref(w.TenantID), "partner", kit.Deref(w.PartnerID),
		"description", kit.Printable(w.Description), "types", strings.Join(w.EventTypes, ", "), "subjects", strings.Join(w.Subjects, ", "),
		"identities", strings.Join(w.IdentityIDs, ", "), "profile", profileLabel(w), "envelope", w.Envelope, "signature", w.Signature,
		"ordering", w.Ordering, "headers", strings.Join(slices.Sorted(maps.Keys(w.Headers)), ", "),
		"limits", limits(w)}, receiverFields(w), []string{"failures", failures, "expired deliveries", expired, "old secret expires", kit.Moment(kit.Deref(w.PreviousSecretUntil)), "created", kit.Moment(w.CreatedAt),
		keyLabel(w.Secret), w.Secret}, more)...); err != nil {
		return err
	}
	shownOnce(c, w.Secret)
	return nil
}

// limits shows what holds for an endpoint, and what of that isn't its own.
func limits(w client.Webhook) string {
	var out []string
	say := func(what string, own bool, whose string) {
		if !own {
			what += " (" + whose + ")"
		}
		out = append(out, what)
	}
	l, e := w.Limits, w.Effective
	millis := func(ms int) time.Duration { return time.Duration(ms) * time.Millisecond }
	if len(l.WaitsMS) > 0 {
		var all waits
		for _, ms := range l.WaitsMS {
			all = append(all, millis(ms))
		}
		say("retry delays "+all.String(), true, "")
	}
	const profiles = "default"
	say(fmt.Sprintf("attempts %d", e.Attempts), l.Attempts > 0 || len(l.WaitsMS) > 0, profiles) // one more than waits of its own
	say("timeout "+millis(e.TimeoutMS).String(), l.TimeoutMS > 0, profiles)
	if l.RatePerSecond > 0 {
		say(fmt.Sprintf("rate %g", l.RatePerSecond), true, "")
	}
	out = append(out, "concurrency "+describeConcurrency(w))
	if e.InitialConcurrency > 0 {
		out = append(out, fmt.Sprintf("initial concurrency %d", e.InitialConcurrency))
	}
	return strings.Join(out, ", ")
}

// keyLabel names what a receiver verifies with. Of v1a it is the public half,
// and calling that a secret would make people treat it as one.
func keyLabel(key string) string {
	if strings.HasPrefix(key, "whpk_") {
		return "public key"
	}
	return "secret"
}

// shownOnce says what the key that was just shown is for.
func shownOnce(c *kit.CLI, key string) {
	switch {
	case key == "":
	case keyLabel(key) == "secret":
		c.Hint("The signing secret is shown only once. Store it securely: the receiver needs it to verify signatures.")
	default:
		c.Hint("Save the public key: the receiver needs it to verify signatures. It is not secret and cannot sign requests.")
	}
}

func hookState(w client.Webhook) string {
	switch {
	case w.Enabled && w.Paused:
		return "paused"
	case w.Enabled && w.Held:
		return "held"
	case w.Enabled && w.ConsecutiveFailures+w.ExpressionFailures > 0:
		return string(endpointstate.AfterFailures(w.ConsecutiveFailures + w.ExpressionFailures))
	case w.Enabled:
		return "enabled"
	}
	return "disabled (" + kit.Deref(w.DisabledReason) + ")"
}

func hookListCmd(c *kit.CLI) *cobra.Command {
	var f client.WebhookFilter
	var limit int
	var enabled, disabled bool
	cc := &cobra.Command{
		Use: "list", Short: "List endpoints", Args: kit.Exactly(),
		RunE: c.Through(func(ctx context.Context, api *client.Client, _ []string) error {
			f.Limit = kit.PageSize(limit)
			switch {
			case enabled:
				f.Enabled = "true"
			case disabled:
				f.Enabled = "false"
			}
			none := "no endpoints; create one with surehook endpoints create"
			if f != (client.WebhookFilter{Page: f.Page}) {
				none = "no endpoints match the filters"
			}
			return kit.List(c, api.Webhooks(ctx, f), kit.Listing[client.Webhook]{Limit: limit, None: none,
				Fit:  kit.Fit{Omit: []string{"FAILURES", "TYPES"}, Shorten: []string{"TYPES", "URL"}},
				Head: []string{"ID", "STATE", "SCOPE", "TYPES", "FAILURES", "URL"}, Row: func(w client.Webhook) []kit.Cell {
					owner := w.Scope
					if id := kit.Deref(w.TenantID) + kit.Deref(w.PartnerID); id != "" {
						owner += " " + id
					}
					return []kit.Cell{kit.Text(w.ID), kit.State(hookState(w)), kit.Text(owner), kit.Text(strings.Join(w.EventTypes, ",")), kit.Count(w.ConsecutiveFailures + w.ExpressionFailures), kit.Text(cmp.Or(w.URL, "(pull)"))}
				}})
		}),
	}
	cc.Flags().StringVar(&f.TenantID, "tenant", "", "filter by tenant")
	cc.Flags().StringVar(&f.PartnerID, "partner", "", "filter by partner")
	cc.Flags().BoolVar(&f.Platform, "platform", false, "list only platform endpoints")
	cc.Flags().StringVar(&f.State, "state", "", "filter by state: healthy, degraded, failing, paused, held or disabled")
	cc.Flags().StringVar(&f.EventType, "type", "", "list only endpoints that subscribe to this event type")
	cc.Flags().StringVar(&f.Search, "search", "", "search IDs, descriptions and URLs")
	cc.Flags().BoolVar(&enabled, "enabled", false, "list only enabled endpoints")
	cc.Flags().BoolVar(&disabled, "disabled", false, "list only disabled endpoints")
	kit.Offer(cc, "state", "healthy", "degraded", "failing", "paused", "held", "disabled")
	cc.MarkFlagsMutuallyExclusive("enabled", "disabled", "state")
	kit.LimitFlag(cc, &limit, 0)
	return cc
}

func hookGetCmd(c *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "get ID", Short: "Show an endpoint", Args: kit.Exactly("ID"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			return oneHook(ctx, c, api, args[0])
		}),
	}
}

func hookUpdateCmd(c *kit.CLI) *cobra.Command {
	var h hookFlags
	var enable, disable bool
	cc := &cobra.Command{
		Use:   "update ID",
		Short: "Update an endpoint",
		Long: `Update an endpoint. Omitted flags keep their current values. To restore a default, set
the limit to 0 or use --waits default. --clear removes a setting. With the --oauth2, --tls
or --secondary flags, it replaces that whole setting.

After a URL change, deliveries are held until a test passes; add --enable to switch
without a test. The pylota profile requires the test and skips new events meanwhile.
A new scheme, host or port needs the headers and credentials again, or their removal.`,
		Example: "  surehook endpoints update whk_… --type order.paid,order.created\n  surehook endpoints update whk_… --enable",
		Args:    kit.Exactly("ID"),
	}
	h.add(cc)
	f := cc.Flags()
	f.StringVar(&h.in.URL, "new-url", "", "new URL for the endpoint")
	f.StringSliceVar(&h.receiver.cleared, "clear", nil, "settings to remove: "+clearableSettings())
	f.BoolVar(&enable, "enable", false, "enable the endpoint and reset its failure count")
	f.BoolVar(&disable, "disable", false, "disable the endpoint")
	cc.MarkFlagsMutuallyExclusive("enable", "disable")
	cc.RunE = c.Through(func(ctx context.Context, api *client.Client, args []string) error {
		var names []string
		cc.LocalNonPersistentFlags().VisitAll(func(fl *pflag.Flag) { names = append(names, fl.Name) })
		names = slices.DeleteFunc(names, func(n string) bool { return n == "help" })
		if !given(f, names) {
			return kit.Usage("nothing to change: set at least one flag, such as --new-url, --type or --enable")
		}
		p, err := h.patch(f)
		if err != nil {
			return err
		}
		if err := h.receiver.patch(ctx, api, args[0], c.FilesOf(f), &p); err != nil {
			return err
		}
		if given(f, limitFlags) { // client.Limits cannot tell 0 from an omitted limit, so it replaces all of them
			stored, err := storedLimits(f, func() (client.Webhook, error) { return api.Webhook(ctx, args[0]) })
			if err != nil {
				return err
			}
			p.Limits = h.limitsOf(f, stored.Limits)
			p.Clear = append(p.Clear, "limits")
		}
		if enable || disable {
			p.Enabled = &enable
		}
		w, err := api.UpdateWebhook(ctx, args[0], p)
		if err != nil {
			return urlHint(ctx, err, h.in.URL)
		}
		if err := hook(c, w); err != nil {
			return err
		}
		hintDisabled(c, w)
		hintSkipped(c, w.ID, w.Skipped, w.Target == "pull")
		hintUnsubscribed(c, w)
		return nil
	})
	c.GroupFlags(cc, "new-url type description header enable disable clear", flagGroups...)
	return cc
}

func hookPauseCmd(c *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "pause ID", Short: "Pause an endpoint and hold its deliveries", Args: kit.Exactly("ID"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			w, err := api.PauseWebhook(ctx, args[0])
			if err != nil {
				return err
			}
			if err := hook(c, w); err != nil {
				return err
			}
			c.Hint("Deliveries are held until retention expires. Send them with: surehook endpoints resume %s", w.ID)
			return nil
		}),
	}
}

func hookResumeCmd(c *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "resume ID", Short: "Resume a paused endpoint and send its pending deliveries", Args: kit.Exactly("ID"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			w, err := api.ResumeWebhook(ctx, args[0])
			if err != nil {
				return err
			}
			return hook(c, w)
		}),
	}
}

func hookDeleteCmd(c *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "delete ID", Short: "Delete an endpoint and cancel its pending deliveries", Args: kit.Exactly("ID"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			if err := api.DeleteWebhook(ctx, args[0]); err != nil {
				return err
			}
			return c.Did(args[0], "deleted")
		}),
	}
}

func hookRotateCmd(c *kit.CLI) *cobra.Command {
	var overlap time.Duration
	var revoke bool
	var flags *pflag.FlagSet
	cc := &cobra.Command{
		Use:   "rotate-secret ID",
		Short: "Rotate an endpoint's signing secret",
		Long: `Create a new signing secret and print it once. During --overlap, requests are signed
with both secrets so that the receiver has time to switch. --end-overlap expires the
old secret immediately. So does rotating again: at most two secrets are active.`,
		Args: kit.Exactly("ID"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			if revoke {
				if err := api.RevokePreviousSecret(ctx, args[0]); err != nil {
					return err
				}
				return c.Did(args[0], "now signs only with its current secret")
			}
			if !flags.Changed("overlap") {
				overlap = client.DefaultOverlap
			}
			r, err := rotateSecret(ctx, api, args[0], overlap, c.FilesOf(flags))
			if err != nil {
				return err
			}
			if r.Warning != "" {
				c.Warn(r.Warning)
			}
			if c.JSON {
				return c.Out.Value(r)
			}
			if err := c.Out.Fields(keyLabel(r.Secret), r.Secret, "old secret expires", kit.Moment(cmp.Or(kit.Deref(r.PreviousSecretUntil), r.PreviousSecretExpiresAt))); err != nil {
				return err
			}
			shownOnce(c, r.Secret)
			explainRotation(ctx, c, api, args[0], r)
			return nil
		}),
	}
	flags = cc.Flags()
	flags.String("secret-file", "", "file with the new secret, instead of generating one; - for standard input")
	flags.DurationVar(&overlap, "overlap", 0, "how long to keep signing with the old secret too, 0 to 168h (default: 24h, or the profile's maximum if that is lower)")
	flags.BoolVar(&revoke, "end-overlap", false, "expire the old secret now, without rotating")
	cc.MarkFlagsMutuallyExclusive("overlap", "end-overlap")
	cc.MarkFlagsMutuallyExclusive("secret-file", "end-overlap")
	return cc
}

// rotateSecret returns the new secret only if the server generated it.
func rotateSecret(ctx context.Context, api *client.Client, id string, overlap time.Duration, files *kit.FlagFiles) (client.Rotated, error) {
	secret := files.SigningSecret("secret-file")
	if files.Err != nil {
		return client.Rotated{}, files.Err
	}
	if secret == "" {
		return api.RotateSecret(ctx, id, overlap)
	}
	r, err := api.RotateSecretTo(ctx, id, secret, overlap)
	r.Secret = ""
	return r, err
}

// oneHook shows an endpoint and, to people, how much waits for it.
func oneHook(ctx context.Context, c *kit.CLI, api *client.Client, id string) error {
	w, err := api.Webhook(ctx, id)
	if err != nil {
		return err
	}
	if c.JSON {
		return hook(c, w)
	}
	p, err := api.Pending(ctx, id)
	if err != nil {
		return err
	}
	waits := ""
	if p.Deliveries > 0 {
		waits = count.Of(p.Deliveries, p.More).String()
	}
	if next := kit.Moment(kit.Deref(p.NextAttemptAt)); next != "" {
		waits += ", next attempt at " + next
	}
	lane, err := api.Lane(ctx, id)
	if err != nil {
		return err
	}
	var limit, reason string
	if lane.ConcurrencyLimit > 0 {
		limit = fmt.Sprintf("%d on this node, %d in flight", lane.ConcurrencyLimit, lane.InFlight)
	}
	if p.Deliveries > 0 {
		reason = kit.Deref(lane.WaitingReason)
	}
	if reason == "scheduled" && w.ConsecutiveFailures > 0 {
		reason = c.Out.Wording(reason, "retry delay")
	}
	lastError := ""
	if c.Env.StdoutTerminal && w.ConsecutiveFailures+w.ExpressionFailures > 0 {
		lastError = deliveries.LastError(ctx, api, id)
	}
	return hook(c, w, "current limit", limit, "pending", waits, "waiting", reason, "last error", lastError)
}

// profileLabel names the profile of an endpoint that was read by itself, not in a list.
func profileLabel(w client.Webhook) string {
	if profiles.IsCustom(w.Profile) && w.ProfileDefinition == nil {
		return w.Profile + " (missing; deliveries are held until you store it again)"
	}
	return w.Profile
}
