package cli

import (
	"time"

	"github.com/surehook/surehook/client"
)

// hintDisabled explains what happens to a disabled endpoint's events.
func (c *cmd) hintDisabled(w client.Webhook) {
	switch reason := deref(w.DisabledReason); {
	case reason == "url_changed" && w.Profile == "pylota":
		c.hint("New events are skipped until a test passes: surehook webhooks test %s", w.ID)
	case reason == "url_changed":
		c.hint("Events are held until you use --enable or a test passes: surehook webhooks test %s", w.ID)
	case reason == "manual":
		c.hint("New events are skipped while the endpoint is disabled. A paused endpoint holds them instead.")
	}
}

// hintSkipped prints the command that replays skipped events, if there are any.
func (c *cmd) hintSkipped(id string, s *client.Skipped) {
	if s == nil || s.Since == nil {
		return
	}
	amount := plural(s.Events, "event was", "events were")
	if s.More {
		amount = "At least " + amount
	}
	c.hint("%s skipped while the endpoint was disabled. To replay: surehook webhooks replay %s --status missed --since %s --wait",
		amount, id, s.Since.UTC().Format(time.RFC3339Nano))
}
