package deliveries

import (
	"cmp"
	"slices"
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// waitWords has a terminal's words for each waiting reason: a label for a table, and a clause for
// a sentence. The API may add reasons, which are then shown unchanged.
var waitWords = map[string]struct{ label, clause string }{
	"in_flight":       {"sending", "a request is in flight"},
	"ready":           {"about to start", "the next attempt is about to start"},
	"scheduled":       {"scheduled", "the next attempt is about to start"},
	"sequence":        {"earlier event", "waiting for an earlier event in the same sequence"},
	"pull":            {"not pulled yet", "waiting to be pulled from the inbox"},
	"paused":          {"endpoint paused", "the endpoint is paused"},
	"held":            {"endpoint on hold", "the endpoint is on hold"},
	"disabled":        {"endpoint disabled", "the endpoint is disabled"},
	"breaker":         {"repeated failures", "waiting because requests are slowed after the endpoint's repeated failures"},
	"retry_after":     {"receiver's request", "waiting because the receiver asked for a pause"},
	"rate_limit":      {"rate limit", "waiting for the endpoint's rate limit"},
	"concurrency":     {"concurrency limit", "waiting for the endpoint's concurrency limit"},
	"server_capacity": {"server capacity", "waiting because the endpoint is using its full share of the sending capacity"},
	"memory":          {"server memory", "waiting because the endpoint is using its full share of the server's memory"},
	"batch":           {"batch not full", "waiting for the batch to fill"},
	"store":           {"database", "waiting for the server's database"},
	"other_node":      {"another node", "another node is responsible for sending"},
	"no_node":         {"no delivering node", "no node is delivering"},
}

// waitingReason returns a cell that says why a delivery is pending.
func waitingReason(d client.Delivery) kit.Cell {
	cell := kit.Optional(kit.Deref(d.WaitingReason))
	cell.Label = waitWords[cell.Text].label
	if cell.Text == "scheduled" && d.Attempts > 0 {
		cell.Label = "retry delay"
	}
	return cell
}

// waitingClause says what a pending delivery waits for.
func waitingClause(d client.Delivery, now time.Time) string {
	reason := kit.Deref(d.WaitingReason)
	next, known := nextAttemptTime(d)
	if known && next.After(now) && reason == "scheduled" {
		if d.Attempts == 0 {
			return "first attempt in " + roughDuration(next.Sub(now))
		}
		return "next attempt in " + roughDuration(next.Sub(now))
	}
	return cmp.Or(waitWords[reason].clause, reason, "still pending")
}

// isHeld reports whether a delivery gets no attempt until its endpoint's state changes.
func isHeld(d client.Delivery) bool {
	return slices.Contains([]string{"paused", "held", "disabled"}, kit.Deref(d.WaitingReason))
}

// nextAttempt returns a cell with the time of the next attempt. A terminal shows no time in the past.
func nextAttempt(d client.Delivery) kit.Cell {
	cell := kit.Stamp(d.NextAttemptAt)
	if next, known := nextAttemptTime(d); known && !next.After(time.Now()) {
		cell.Label = "due"
		cell.Brief = "due"
	}
	return cell
}

func nextAttemptTime(d client.Delivery) (next time.Time, known bool) {
	next, err := time.Parse(time.RFC3339, kit.Deref(d.NextAttemptAt))
	return next, err == nil
}

// roughDuration rounds a duration to one unit, such as "2 minutes".
func roughDuration(d time.Duration) string {
	const day = 24 * time.Hour
	count := func(unit time.Duration) int64 { return max(1, int64(d.Round(unit)/unit)) }
	switch {
	case d < time.Minute:
		return kit.Plural(count(time.Second), "second", "seconds")
	case d < time.Hour:
		return kit.Plural(count(time.Minute), "minute", "minutes")
	case d < 2*day:
		return kit.Plural(count(time.Hour), "hour", "hours")
	}
	return kit.Plural(count(day), "day", "days")
}
