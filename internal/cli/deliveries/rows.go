package deliveries

import (
	"fmt"
	"strconv"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

func deliveries(limit int, none string) kit.Listing[client.Delivery] {
	return kit.Listing[client.Delivery]{Limit: limit, None: none, Head: []string{"EVENT", "TYPE", "ENDPOINT", "STATUS", "ATTEMPTS", "LAST", "NEXT", "WAITING"}, Row: deliveryRow}
}

// AttemptListing returns the table layout for attempts.
func AttemptListing(limit int, none string) kit.Listing[client.Attempt] {
	return kit.Listing[client.Attempt]{Limit: limit, None: none, Row: attemptRow,
		Head: []string{"TIME", "EVENT", "ENDPOINT", "ATTEMPT", "STATUS", "RESPONSE", "DURATION", "ID", "MESSAGE"}}
}

func deliveryRow(d client.Delivery) []kit.Cell {
	return []kit.Cell{kit.Text(d.EventID), kit.Text(d.EventType), kit.Text(d.WebhookID), kit.State(d.Status), kit.Count(d.Attempts), Answer(d.LastHTTPStatus, d.LastError), kit.Stamp(d.NextAttemptAt),
		kit.Optional(kit.Deref(d.WaitingReason))}
}

func attemptRow(a client.Attempt) []kit.Cell {
	return []kit.Cell{kit.Stamp(&a.CreatedAt), kit.Text(a.EventID), kit.Text(a.WebhookID), kit.Count(a.Attempt), kit.State(a.Status), Answer(a.HTTPStatus, a.Error),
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
