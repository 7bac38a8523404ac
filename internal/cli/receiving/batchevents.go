package receiving

import (
	"fmt"
	"net/http"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/cli/receiving/diagnose"
)

// batchEvent is an event of a batch, as listen and verify print it.
type batchEvent struct {
	ID       string `json:"id"`
	Type     string `json:"type"`
	Tenant   string `json:"tenant,omitempty"`
	Sequence int64  `json:"sequence,omitempty"`
	Seen     int    `json:"seen,omitempty"` // earlier arrivals of the event, alone or in any batch

	body []byte
}

// batchEvents returns the events of a batch, or nil for any other request.
func batchEvents(scheme string, h http.Header, body []byte) ([]batchEvent, error) {
	messages, err := diagnose.Events(scheme, h, body)
	if err != nil {
		return nil, err
	}
	var events []batchEvent
	for _, m := range messages {
		events = append(events, batchEvent{ID: m.ID, Type: m.Type, Tenant: m.Tenant, Sequence: m.Sequence, body: m.Body})
	}
	return events, nil
}

// printBatchEvent prints the heading of the event at index i.
func printBatchEvent(c *kit.CLI, events []batchEvent, i int) {
	e := events[i]
	text := e.ID + "  " + e.Type
	if e.Tenant != "" {
		text += ", tenant " + e.Tenant
	}
	if e.Sequence > 0 {
		text += fmt.Sprintf(", sequence %d", e.Sequence)
	}
	if e.Seen > 0 {
		text += fmt.Sprintf(", seen %s before", kit.Plural(e.Seen, "time", "times"))
	}
	c.Out.Line("  event %d of %d  %s", i+1, len(events), kit.OneLine(text))
}

// missingBatchHeaderNote warns that a receiver would take a batch for a single event.
func missingBatchHeaderNote(h http.Header, body []byte) string {
	if diagnose.MissingBatchSize(h, body) == "" {
		return ""
	}
	return "this looks like a batch, but " + surehook.BatchSizeHeader + " is missing; check whether a proxy removed it"
}
