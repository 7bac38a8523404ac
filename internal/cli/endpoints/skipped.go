package endpoints

import (
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/shell"
)

// hintDisabled explains what happens to a disabled endpoint's events.
func hintDisabled(c *kit.CLI, w client.Webhook) {
	switch reason := kit.Deref(w.DisabledReason); {
	case reason == "url_changed" && w.Profile == "pylota":
		c.Hint("New events are skipped until a test passes: surehook endpoints test %s", w.ID)
	case reason == "url_changed":
		c.Hint("Events are held until you use --enable or a test passes: surehook endpoints test %s", w.ID)
	case reason == "manual":
		c.Hint("New events are skipped while the endpoint is disabled. A paused endpoint holds them instead.")
	}
}

// hintSkipped prints the command that replays what an outage left undelivered, if anything.
func hintSkipped(c *kit.CLI, id string, s *client.Skipped) {
	if s == nil || s.Since == nil {
		return
	}
	summary := kit.Plural(s.Events, "event was", "events were") + " skipped while the endpoint was disabled"
	if failed := kit.Plural(s.Failed, "delivery", "deliveries") + " failed"; s.Failed > 0 && s.Events > 0 {
		summary += ", and " + failed
	} else if s.Failed > 0 {
		summary = failed + " in the outage"
	}
	if s.More {
		summary = "At least " + summary
	}
	var bounds string
	if !s.More || s.AcceptedSince == nil {
		bounds = " --since " + s.Since.UTC().Format(time.RFC3339Nano)
	}
	if s.AcceptedSince != nil {
		bounds += " --accepted-since " + s.AcceptedSince.UTC().Format(time.RFC3339Nano)
	}
	c.Hint("%s. To replay: surehook endpoints replay %s --status missed%s --wait", summary, shell.Arg(id), bounds)
}

// hintUnsubscribed prints the command that cancels the pending deliveries which no longer match, if any.
func hintUnsubscribed(c *kit.CLI, w client.Webhook) {
	if w.Unsubscribed == nil {
		return
	}
	summary := kit.Plural(w.Unsubscribed.Pending, "pending delivery no longer matches", "pending deliveries no longer match")
	if w.Unsubscribed.More {
		summary = "At least " + summary
	}
	c.Hint("%s, but will still be sent. To cancel: surehook events cancel --endpoint %s --unsubscribed", summary, shell.Arg(w.ID))
}
