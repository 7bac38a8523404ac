package deliveries

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// mostOutcomes is the number of endpoints that an outcome names. The table has them all.
const mostOutcomes = 3

// ShowOutcome says on a terminal whether an event arrived, and if not, why. endpoints are all
// those in its scope. Other output gets nothing.
func ShowOutcome(c *kit.CLI, endpoints []client.EventEndpoint) {
	showSentences(c, outcome(endpoints, time.Now()))
}

// ShowCanceled is ShowOutcome for an event that was canceled.
func ShowCanceled(c *kit.CLI) {
	showSentences(c, []string{"Not delivered: the event was canceled before its delivery time."})
}

func showSentences(c *kit.CLI, sentences []string) {
	if !c.Env.StdoutTerminal {
		return
	}
	for _, sentence := range sentences {
		for line := range strings.SplitSeq(c.Out.Prose(kit.OneLine(sentence), 0), "\n") {
			c.Out.Line("%s", c.Out.Paint(kit.Bold, line))
		}
	}
	c.Out.Line("")
}

// outcome returns the sentences about the endpoints that an event was meant for, the worst first.
func outcome(endpoints []client.EventEndpoint, now time.Time) []string {
	recipients := slices.DeleteFunc(slices.Clone(endpoints), func(e client.EventEndpoint) bool { return !isRecipient(e) })
	if len(recipients) == 0 {
		return []string{noRecipient(endpoints)}
	}
	slices.SortStableFunc(recipients, func(a, b client.EventEndpoint) int { return cmp.Compare(outcomeRank(a), outcomeRank(b)) })
	var sentences []string
	if len(recipients) > 1 {
		sentences = append(sentences, tally(recipients))
	}
	for _, e := range recipients[:min(len(recipients), mostOutcomes)] {
		sentences = append(sentences, endpointOutcome(e, now))
	}
	if others := len(recipients) - mostOutcomes; others > 0 {
		sentences = append(sentences, "The table has "+kit.Plural(others, "more endpoint", "more endpoints")+".")
	}
	return sentences
}

// isRecipient reports whether an endpoint has a delivery, or was skipped because it was disabled.
func isRecipient(e client.EventEndpoint) bool {
	return e.Delivery != nil || kit.Deref(e.Reason) == "disabled"
}

func outcomeRank(e client.EventEndpoint) int {
	return slices.Index([]string{"dead", "pending", "canceled", "not_sent", "succeeded"}, e.Status)
}

func tally(recipients []client.EventEndpoint) string {
	delivered := 0
	for _, e := range recipients {
		if e.Status == "succeeded" {
			delivered++
		}
	}
	if delivered == 0 {
		return fmt.Sprintf("Not delivered to any of %d endpoints.", len(recipients))
	}
	return fmt.Sprintf("Delivered to %d of %d endpoints.", delivered, len(recipients))
}

func noRecipient(endpoints []client.EventEndpoint) string {
	otherReason := func(e client.EventEndpoint) bool { return kit.Deref(e.Reason) != "not_subscribed" }
	switch {
	case len(endpoints) == 0:
		return "Not delivered: there is no endpoint in this event's scope."
	case !slices.ContainsFunc(endpoints, otherReason):
		return "Not delivered: no endpoint is subscribed to this event's type."
	}
	return "Not delivered: no endpoint got this event, for the reasons below."
}

func endpointOutcome(e client.EventEndpoint, now time.Time) string {
	name := cmp.Or(e.URL, e.WebhookID) // an inbox has no URL
	if e.Status == "succeeded" {
		return "Delivered to " + name + laterReplay(e.Delivery)
	}
	return "Not delivered to " + name + ": " + undeliveredCause(e, now) + "."
}

// laterReplay returns a clause about the replay of a delivered event, or "".
func laterReplay(d *client.Delivery) string {
	switch d.ReplayStatus {
	case "pending":
		return " (a later replay is pending)"
	case "canceled":
		return " (a later replay was canceled)"
	case "dead":
		return " (a later replay failed: " + cmp.Or(lastFailure(*d), "no response") + ")"
	}
	return ""
}

func undeliveredCause(e client.EventEndpoint, now time.Time) string {
	if e.Delivery == nil {
		return "the endpoint was disabled"
	}
	if e.Status == "canceled" {
		return "the delivery was canceled"
	}
	state := "failed with no retries left"
	if e.Status != "dead" {
		state = waitingClause(*e.Delivery, now)
	}
	if failure := lastFailure(*e.Delivery); failure != "" {
		return failure + ", " + state
	}
	return state
}

// lastFailure returns the result of the last attempt if it failed, or "".
func lastFailure(d client.Delivery) string {
	switch {
	case d.LastError == nil:
		return ""
	case d.LastHTTPStatus != 0:
		return "HTTP " + strconv.Itoa(d.LastHTTPStatus)
	}
	return "error " + strconv.Quote(*d.LastError)
}
