package endpoints

import (
	"cmp"
	"strings"
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/deliveries"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/count"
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

// hintSkipped says what an outage left undelivered, if anything, and how to send it.
func hintSkipped(c *kit.CLI, id string, s *client.Skipped, inbox bool) {
	if s == nil || s.Since == nil {
		return
	}
	replay := "surehook endpoints replay " + shell.Arg(id)
	if inbox { // it has no replay of undelivered events
		replay += " --status missed --accepted-since " + cmp.Or(s.AcceptedSince, s.Since).UTC().Format(time.RFC3339Nano) + " --wait"
	}
	c.Hint("%s To replay: %s", strings.Join(outageSummary(s), " "), replay)
}

func outageSummary(s *client.Skipped) (sentences []string) {
	if s.Events > 0 {
		sentences = append(sentences, count.Of(s.Events, s.More).Phrase("event was", "events were")+" skipped while the endpoint was disabled.")
	}
	if s.Failed > 0 {
		sentences = append(sentences, count.Of(s.Failed, s.More).Phrase("delivery", "deliveries")+" failed in the outage.")
	}
	if s.More {
		sentences = append(sentences, "Counting stopped early, so other events may be undelivered.")
	}
	if reasons := deliveries.LeftOutReasons(s.LeftOut); reasons != "" {
		sentences = append(sentences, "A replay leaves out "+reasons+".")
	}
	return sentences
}

// hintUnsubscribed prints the command that cancels the pending deliveries which no longer match, if any.
func hintUnsubscribed(c *kit.CLI, w client.Webhook) {
	if w.Unsubscribed == nil {
		return
	}
	summary := count.Of(w.Unsubscribed.Pending, w.Unsubscribed.More).Phrase("pending delivery no longer matches", "pending deliveries no longer match")
	c.Hint("%s, but will still be sent. To cancel: surehook events cancel --endpoint %s --unsubscribed", summary, shell.Arg(w.ID))
}
