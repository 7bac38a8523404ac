package events

import (
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/parse"
)

// deliveryTime converts the value of --deliver-at, a time or a duration from now, to RFC 3339.
func deliveryTime(text string, now time.Time) (string, error) {
	if text == "" {
		return "", nil
	}
	if delay, err := parse.Duration(text); err == nil {
		return now.Add(delay).UTC().Format(time.RFC3339Nano), nil
	}
	at, err := parse.Time(text)
	if err != nil {
		return "", kit.Usage("--deliver-at %s, or give a duration such as 2h", err)
	}
	return at.Format(time.RFC3339Nano), nil
}

// scheduleSummary describes a scheduled or canceled event in a list. It is empty for other events.
func scheduleSummary(e client.Event) string {
	if e.Status == "scheduled" {
		return "scheduled for " + kit.Moment(e.DeliverAt)
	}
	return e.Status
}

// storedSchedule completes the sentence about a duplicate.
func storedSchedule(r client.Receipt) string {
	if summary := scheduleSummary(client.Event{Status: r.Status, DeliverAt: r.DeliverAt}); summary != "" {
		return ", and is " + summary
	}
	return ""
}
