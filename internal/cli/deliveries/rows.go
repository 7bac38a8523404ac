package deliveries

import (
	"fmt"
	"strconv"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// deliveries returns the table layout for deliveries. given is the column that the command line
// has named, and which is therefore the same in every row.
func deliveries(limit int, given, none string) kit.Listing[client.Delivery] {
	return kit.Listing[client.Delivery]{Limit: limit, None: none, Head: []string{"EVENT", "TYPE", "ENDPOINT", "STATUS", "ATTEMPTS", "LAST", "NEXT", "WAITING"}, Row: deliveryRow,
		Fit: kit.Fit{Omit: []string{given, "TYPE", "WAITING", "ATTEMPTS"}}}
}

// AttemptListing returns the table layout for attempts. given is as for deliveries.
func AttemptListing(limit int, given, none string) kit.Listing[client.Attempt] {
	return kit.Listing[client.Attempt]{Limit: limit, None: none, Row: attemptRow,
		Head: []string{"TIME", "EVENT", "ENDPOINT", "ATTEMPT", "STATUS", "RESPONSE", "DURATION", "ID", "MESSAGE"},
		Fit:  kit.Fit{Below: "MESSAGE", Omit: []string{given, "DURATION", "ATTEMPT"}}}
}

func deliveryRow(d client.Delivery) []kit.Cell {
	return []kit.Cell{kit.Text(d.EventID), kit.Text(d.EventType), kit.Text(d.WebhookID), deliveryStatus(d.Status, d), kit.Count(d.Attempts), Answer(d.LastHTTPStatus, d.LastError), nextAttempt(d),
		waitingReason(d)}
}

func attemptRow(a client.Attempt) []kit.Cell {
	return []kit.Cell{kit.Stamp(&a.CreatedAt), kit.Text(a.EventID), kit.Text(a.WebhookID), kit.Count(a.Attempt), attemptStatus(a.Status), Answer(a.HTTPStatus, a.Error),
		{Text: fmt.Sprintf("%.1f ms", a.DurationMS), Right: true}, kit.Text(a.ID), kit.Optional(kit.Printable(kit.Deref(a.Message)))}
}

// Answer returns a cell with the receiver's HTTP status, or the error code if it did not
// respond.
func Answer(status int, code *string) kit.Cell {
	if status != 0 {
		return kit.Text(strconv.Itoa(status))
	}
	return kit.Optional(kit.Deref(code))
}
