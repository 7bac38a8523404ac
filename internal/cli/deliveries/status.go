package deliveries

import (
	"errors"
	"slices"
	"strings"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// The API calls a failed delivery dead, and a retry's delay scheduled. A terminal shows the words
// of the manual instead. Other output keeps the API's values, because scripts read them.

// StatusFilter returns the API's value for a delivery status that was given with --status.
func StatusFilter(status string) string {
	if status == "failed" {
		return "dead"
	}
	return status
}

// ExplainStatusFilter restates the server's refusal of a --status with the command's own choices.
// It returns other errors unchanged.
func ExplainStatusFilter(err error, status string, choices ...string) error {
	p, ok := errors.AsType[*client.Problem](err)
	if !ok || len(p.Errors) != 1 || p.Errors[0].Path != "status" {
		return err
	}
	hint := ""
	if strings.EqualFold(status, "retrying") {
		hint = "deliveries that are retrying are listed under --status pending"
	}
	return kit.Fail(kit.ExitUsage, hint, "--status must be one of %s", strings.Join(choices, ", "))
}

// deliveryStatus returns a cell with the status of a delivery, which is the zero value if an
// endpoint got none.
func deliveryStatus(status string, d client.Delivery) kit.Cell {
	cell := kit.State(status)
	switch {
	case status == "dead":
		cell.Label = "failed"
	case d.ReplayStatus != "":
		cell.Label = "succeeded, replay " + replayWords[d.ReplayStatus]
	case status == "not_sent":
		cell.Label = "not sent"
	case isHeld(d): // pending, but no retry is coming
	case status == "pending" && d.LastError != nil:
		cell.Label = "retrying"
	}
	return cell
}

// replayWords has a terminal's word for each status of a delivered event's replay.
var replayWords = map[string]string{"pending": "pending", "dead": "failed", "canceled": "canceled"}

func attemptStatus(status string) kit.Cell {
	cell := kit.State(status)
	if status == "dead" {
		cell.Label = "failed (final)"
	}
	return cell
}

// undelivered is the status of a replay that has no other selection.
const undelivered = "undelivered"

// replayStatuses lists the values of a replay's --status.
var replayStatuses = []string{"missed", "dead", "retrying", "succeeded", undelivered}

// replayStatus returns the API's value for the --status of a replay. The API's failed selects
// retrying deliveries, but the lists use that word for dead ones, so the flag refuses it.
func replayStatus(status string) (string, error) {
	switch {
	case status == "retrying":
		return "failed", nil
	case status == "" || slices.Contains(replayStatuses, status):
		return status, nil
	}
	hint := ""
	if strings.EqualFold(status, "failed") {
		hint = "use --status dead for deliveries that have no retries left, or --status retrying for those that have"
	}
	return "", kit.Fail(kit.ExitUsage, hint, "--status must be one of %s", strings.Join(replayStatuses, ", "))
}

// failedDeliveries returns a count with its noun.
func failedDeliveries(c *kit.CLI, n int) string {
	return c.Out.Wording(kit.Plural(n, "dead letter", "dead letters"), kit.Plural(n, "failed delivery", "failed deliveries"))
}
