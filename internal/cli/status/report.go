package status

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/count"
)

// report prints the verdict first, then Surehook's own state, and the receivers last.
func report(out *kit.Output, s client.Status) error {
	colour := kit.Red
	if s.Healthy {
		colour = kit.Green
	}
	out.Line("%s", out.Paint(colour, s.Summary))
	for _, p := range s.Problems {
		out.Line("")
		const indent = len("problem  ")
		if err := out.Fields("problem", out.Prose(p.Cause, indent), "node", kit.Deref(p.Node), "remedy", out.Prose(p.Remedy, indent), "runbook", p.RunbookURL); err != nil {
			return err
		}
	}
	facts := append(deliveryFacts(s.Deliveries), "sources", sources(s), "nodes", nodes(s.Nodes), "disk", freeDisk(s.FreeDiskBytes))
	if s.Deliveries != nil || len(s.Nodes) > 0 {
		out.Line("")
	}
	if err := out.Fields(facts...); err != nil {
		return err
	}
	if s.Deliveries == nil && s.Healthy {
		out.Line("The server is too busy to count the deliveries.")
	}
	if s.Deliveries == nil || len(s.Deliveries.NeedsAttention) == 0 {
		return nil
	}
	out.Line("\n%s They do not affect Surehook's health.", out.Paint(kit.Yellow, "These endpoints need attention."))
	if err := attention(out, s.Deliveries); err != nil {
		return err
	}
	if s.Deliveries.MoreNeedAttention {
		out.Line("There are more. List them with: surehook endpoints list --state failing (or degraded, disabled or paused)")
	}
	return nil
}

func deliveryFacts(d *client.DeliverySummary) []string {
	if d == nil {
		return nil
	}
	delay := "nothing to measure yet"
	if d.Delay != nil {
		delay = fmt.Sprintf("%s median from publish to delivery, 95%% within %s, as of %s",
			millis(d.Delay.P50MS), millis(d.Delay.P95MS), kit.Moment(kit.Deref(d.Delay.LatestAt)))
	}
	backlog := kit.Plural(d.Pending, "pending delivery", "pending deliveries")
	if d.DeadLetters > 0 {
		backlog += ", " + kit.Plural(d.DeadLetters, "failed delivery", "failed deliveries")
	}
	return []string{"delay", delay, "backlog", backlog, "endpoints", endpoints(d)}
}

func millis(ms float64) string {
	d := time.Duration(ms * float64(time.Millisecond))
	if ms >= 10 {
		d = d.Round(time.Millisecond) // as the console does
	}
	return kit.Duration(d)
}

func endpoints(d *client.DeliverySummary) string {
	var parts []string
	add := func(n int64, state string) {
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, state))
		}
	}
	add(d.Webhooks.Healthy, "healthy")
	add(d.Webhooks.Degraded, "degraded")
	add(d.Webhooks.Failing, "failing")
	add(d.Webhooks.Paused, "paused")
	add(d.Webhooks.Held, "held")
	add(d.Webhooks.Disabled, "disabled")
	add(d.Webhooks.Unproven, "with no deliveries yet")
	return cmp.Or(strings.Join(parts, ", "), "none yet")
}

func sources(s client.Status) string {
	var lines []string
	for _, source := range s.Sources {
		line := fmt.Sprintf("%s (%s): %s", source.Name, source.Type, source.State)
		if source.Lag != nil {
			line += fmt.Sprintf(", %d waiting", *source.Lag)
		}
		if source.Warning != nil && source.State == "running" { // otherwise a problem says more
			line += "; " + kit.Printable(*source.Warning)
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

func nodes(all []client.Node) string {
	var lines []string
	for _, node := range all {
		state := "running"
		switch {
		case node.Lost:
			state = "not responding"
		case !node.Delivers:
			state = "running, API only"
		}
		lines = append(lines, cmp.Or(node.Name, "unnamed")+": "+state)
	}
	return strings.Join(lines, "\n")
}

func freeDisk(bytes *int64) string {
	switch {
	case bytes == nil:
		return ""
	case *bytes < 1<<30:
		return fmt.Sprintf("%.1f MiB free", float64(*bytes)/(1<<20))
	}
	return fmt.Sprintf("%.1f GiB free", float64(*bytes)/(1<<30))
}

func attention(out *kit.Output, d *client.DeliverySummary) error {
	var rows [][]kit.Cell
	for _, e := range d.NeedsAttention {
		failure := kit.Deref(e.LastError)
		if failure == string(surehook.Connect) {
			failure = "connection failed"
		}
		if e.LastHTTPStatus != 0 {
			failure = "HTTP " + strconv.Itoa(e.LastHTTPStatus)
		}
		rows = append(rows, []kit.Cell{kit.Text(e.WebhookID), kit.Optional(kit.Deref(e.TenantID)), kit.State(e.State), {Text: count.Of(e.Pending, e.MorePending).String(), Right: true}, kit.Optional(failure), kit.Optional(e.URL)})
	}
	return out.FitTable([]string{"ID", "TENANT", "STATE", "PENDING", "LAST ERROR", "URL"}, rows, kit.Fit{Omit: []string{"URL"}, Shorten: []string{"URL"}})
}
