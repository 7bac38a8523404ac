package agents

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/shell"
)

// SentinelCmd returns the sentinel command.
func SentinelCmd(c *kit.CLI) *cobra.Command {
	all := &cobra.Command{Use: "sentinel", Aliases: []string{"sentinels"}, Short: "Manage sentinels: temporary subscriptions to a subject", RunE: kit.Group,
		Long: `A sentinel is a temporary subscription to a pull request or another subject. Matching
events stay in a session's inbox until they are pulled. To create a sentinel that
delivers to a URL, use POST /sentinels.`}
	all.AddCommand(sentinelWatchCmd(c), sentinelListCmd(c), sentinelStatusCmd(c), sentinelRmCmd(c), sentinelPollCmd(c), sentinelProvidersCmd(c))
	return all
}

const sessionEnv = "SUREHOOK_SESSION"

func sentinelWatchCmd(c *kit.CLI) *cobra.Command {
	var in client.SentinelInput
	run := func(ctx context.Context, api *client.Client) error {
		if in.SessionID == "" {
			in.SessionID = c.Env.Getenv(sessionEnv)
		}
		if in.SessionID == "" {
			return kit.Fail(kit.ExitUsage, "set the session that will pull the events with --session or "+sessionEnv, "missing session ID")
		}
		if in.Until == "closed" {
			in.Until = "subject_terminal"
		}
		// It lives from now on, pulled or not yet.
		if _, err := api.OpenSession(ctx, in.SessionID, false); err != nil {
			return err
		}
		made, err := api.Watch(ctx, in)
		if err != nil {
			return err
		}
		c.WarnAll(made.Warnings)
		if err := sentinel(c, made); err != nil {
			return err
		}
		c.Hint("Pull its events with: surehook pull --session %s\nRemove it with: surehook sentinel rm %s", shell.Arg(in.SessionID), made.ID)
		return nil
	}
	watch := &cobra.Command{
		Use:   "watch SUBJECT",
		Short: "Watch a subject or a pull request",
		Long: `Watch a subject. A trailing * matches a prefix: github:octocat/* matches all of
octocat's repositories and their pull requests.`,
		Example: "  surehook sentinel watch github:octocat/hello-world#7 --session s1\n  surehook sentinel watch pr https://github.com/octocat/hello-world/pull/7 --session s1 --urgency interrupt",
		Args:    kit.Exactly("SUBJECT"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			if in.Subject = args[0]; strings.HasPrefix(args[0], "https://") || strings.HasPrefix(args[0], "http://") {
				return kit.Fail(kit.ExitUsage, "for a pull request: surehook sentinel watch pr URL", "SUBJECT must not be a URL")
			}
			return run(ctx, api)
		}),
	}
	pr := &cobra.Command{
		Use: "pr URL", Short: "Watch a GitHub pull request", Args: kit.Exactly("URL"),
		Example: "  surehook sentinel watch pr https://github.com/octocat/hello-world/pull/7 --session s1",
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			in.PRURL = args[0]
			return run(ctx, api)
		}),
	}
	watch.AddCommand(pr)
	for _, cc := range []*cobra.Command{watch, pr} {
		watchFlags(cc, &in)
	}
	return watch
}

func watchFlags(cc *cobra.Command, in *client.SentinelInput) {
	f := cc.Flags()
	f.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if name == "types" { // AgentProto's spelling
			return "type"
		}
		return pflag.NormalizedName(name)
	})
	f.StringVar(&in.SessionID, "session", "", "session that pulls the events ["+sessionEnv+"]")
	f.StringSliceVar(&in.Types, "type", nil, "event types to match, with * as a wildcard; also spelled --types (default: the provider's types for the subject)")
	f.StringVar(&in.Urgency, "urgency", "", "urgency passed to the session: fyi, next-turn (default), steer or interrupt")
	f.StringVar(&in.Until, "until", "", "when the sentinel expires: subject_terminal (or closed), such as a pull request closing, or never "+
		"(default: never for a subject that ends in *, otherwise subject_terminal)")
	f.StringVar(&in.Provider, "provider", "", "event source: webhook (default) or local-gh; see surehook sentinel providers")
	f.StringVar(&in.Group, "group", "", "group name for organizing sentinels")
	f.StringVar(&in.Label, "label", "", "display name")
	kit.Offer(cc, "urgency", "fyi", "next-turn", "steer", "interrupt")
	kit.Offer(cc, "until", "subject_terminal", "closed", "never")
	kit.Offer(cc, "provider", "webhook", "local-gh")
}

// sentinel shows one.
func sentinel(c *kit.CLI, s client.Sentinel) error {
	if c.JSON {
		return c.Out.Value(s)
	}
	var match []string
	for _, m := range s.Match {
		one := kit.Printable(m.Subject)
		if len(m.Types) > 0 {
			one += " (" + kit.Printable(strings.Join(m.Types, ", ")) + ")"
		}
		match = append(match, one)
	}
	return c.Out.Fields("id", s.ID, "status", s.Status, "watches", strings.Join(match, "; "), "until", until(s.Until), "target", target(s.Target), "urgency", s.Target.Urgency, "provider", s.Provider,
		"group", kit.Printable(s.Group), "label", kit.Printable(s.Label), "events", strconv.FormatInt(s.EventCount, 10), "last event", millis(s.LastEventTs), "last error", kit.Printable(s.LastError),
		"deliveries", delivered(c, s.DeliveryStatus), "created", millis(s.CreatedTs))
}

func until(u client.SentinelUntil) string {
	switch u.Kind {
	case "at":
		return millis(u.MS)
	case "count":
		return kit.Plural(int(u.N), "event", "events")
	}
	return u.Kind
}

func target(t client.SentinelTarget) string {
	if t.Kind == "session" {
		return "session " + kit.Printable(t.SessionID)
	}
	return t.Kind + " " + kit.Printable(t.URL)
}

func delivered(c *kit.CLI, d *client.SentinelDelivered) string {
	if d == nil {
		return ""
	}
	out := fmt.Sprintf("%d pending, %d %s, last %s", d.Active, d.Dead, c.Out.Wording("dead", "failed"), d.LastStatus)
	if d.LastError != "" {
		out += ": " + kit.Printable(d.LastError)
	}
	return out
}

// millis shows a time in Unix milliseconds; none stays none.
func millis(ms int64) string {
	if ms == 0 {
		return ""
	}
	return kit.Clock(time.UnixMilli(ms))
}

func sentinelListCmd(c *kit.CLI) *cobra.Command {
	var f client.SentinelFilter
	var limit int
	cc := &cobra.Command{
		Use: "list", Short: "List sentinels, newest first", Args: kit.Exactly(),
		RunE: c.Through(func(ctx context.Context, api *client.Client, _ []string) error {
			f.Limit = kit.PageSize(limit)
			return kit.List(c, api.Sentinels(ctx, f), kit.Listing[client.Sentinel]{Limit: limit, None: "no sentinels; create one with surehook sentinel watch",
				Fit:  kit.Fit{Omit: []string{"PROVIDER", "UNTIL", "EVENTS"}, Shorten: []string{"TARGET", "WATCHES"}},
				Head: []string{"ID", "STATUS", "UNTIL", "EVENTS", "PROVIDER", "TARGET", "WATCHES"}, Row: func(s client.Sentinel) []kit.Cell {
					return []kit.Cell{kit.Text(s.ID), kit.State(s.Status), kit.Text(until(s.Until)), kit.Count(s.EventCount), kit.Text(s.Provider), kit.Text(target(s.Target)), kit.Text(kit.Printable(watchSummary(s)))}
				}})
		}),
	}
	cc.Flags().StringVar(&f.Session, "session", "", "filter by session")
	cc.Flags().StringVar(&f.Provider, "provider", "", "filter by provider")
	cc.Flags().StringVar(&f.Group, "group", "", "filter by group")
	kit.Offer(cc, "provider", "webhook", "local-gh")
	kit.LimitFlag(cc, &limit, 0)
	return cc
}

// watchSummary returns a sentinel's subjects. An MCP subscription often has only *, so its type and user come first.
func watchSummary(s client.Sentinel) string {
	subjects := make([]string, len(s.Match))
	for i, m := range s.Match {
		subjects[i] = m.Subject
	}
	summary := strings.Join(subjects, ", ")
	switch sub := s.Subscription; {
	case sub == nil:
		return summary
	case sub.User == "":
		return "MCP " + sub.Event + ": " + summary
	default:
		return "MCP " + sub.Event + " for " + sub.User + ": " + summary
	}
}

func sentinelStatusCmd(c *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "status ID", Aliases: []string{"get"}, Short: "Show a sentinel", Args: kit.Exactly("ID"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			s, err := api.Sentinel(ctx, args[0])
			if err != nil {
				return err
			}
			return sentinel(c, s)
		}),
	}
}

func sentinelRmCmd(c *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "rm ID", Aliases: []string{"delete", "unwatch"}, Short: "Remove a sentinel and cancel its pending deliveries", Args: kit.Exactly("ID"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			if err := api.DeleteSentinel(ctx, args[0]); err != nil {
				return err
			}
			return c.Did(args[0], "removed")
		}),
	}
}

func sentinelPollCmd(c *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "poll ID", Short: "Poll a sentinel's provider for new events now", Args: kit.Exactly("ID"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			p, err := api.PollSentinel(ctx, args[0])
			switch {
			case err != nil:
				return err
			case c.JSON:
				return c.Out.Value(p)
			}
			c.Out.Line("%s %s", p.ID, kit.Plural(p.Events, "new event", "new events"))
			return nil
		}),
	}
}

func sentinelProvidersCmd(c *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "providers [NAME]", Short: "Show event providers, their status and setup steps", Args: kit.UpTo(1),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			if len(args) == 1 {
				p, err := api.SentinelProvider(ctx, strings.ToLower(args[0]))
				if err != nil {
					return err
				}
				return sentinelProvider(c, p)
			}
			all, err := api.SentinelProviders(ctx)
			if err != nil {
				return err
			}
			return kit.List(c, kit.Each(all), kit.Listing[client.SentinelProvider]{None: "no providers", Fit: kit.Fit{Below: "REASON"}, Head: []string{"NAME", "READY", "REASON"}, Row: func(p client.SentinelProvider) []kit.Cell {
				return []kit.Cell{kit.Text(p.Slug), kit.Text(yesNo(p.Ready)), kit.Optional(kit.Printable(p.Reason))}
			}})
		}),
	}
}

func sentinelProvider(c *kit.CLI, p client.SentinelProvider) error {
	if c.JSON {
		return c.Out.Value(p)
	}
	if err := c.Out.Fields("name", p.Slug, "ready", yesNo(p.Ready), "default", yesNo(p.Default), "reason", kit.Printable(p.Reason)); err != nil {
		return err
	}
	for i, step := range p.Setup {
		c.Out.Line("%d. %s", i+1, kit.Printable(step))
	}
	return nil
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
