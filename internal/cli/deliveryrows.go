package cli

import (
	"fmt"
	"strconv"

	"github.com/surehook/surehook/client"
)

func deliveries(limit int, none string) listing[client.Delivery] {
	return listing[client.Delivery]{limit: limit, none: none, head: []string{"EVENT", "TYPE", "ENDPOINT", "STATUS", "ATTEMPTS", "LAST", "NEXT", "WAITING"}, row: deliveryRow}
}

func attempts(limit int, none string) listing[client.Attempt] {
	return listing[client.Attempt]{limit: limit, none: none, row: attemptRow,
		head: []string{"TIME", "EVENT", "ENDPOINT", "ATTEMPT", "STATUS", "RESPONSE", "DURATION", "ID", "MESSAGE"}}
}

func deliveryRow(d client.Delivery) []cell {
	return []cell{text(d.EventID), text(d.EventType), text(d.WebhookID), state(d.Status), count(d.Attempts), answer(d.LastHTTPStatus, d.LastError), stamp(d.NextAttemptAt),
		optional(deref(d.WaitingReason))}
}

func attemptRow(a client.Attempt) []cell {
	return []cell{stamp(&a.CreatedAt), text(a.EventID), text(a.WebhookID), count(a.Attempt), state(a.Status), answer(a.HTTPStatus, a.Error),
		{text: fmt.Sprintf("%.1f ms", a.DurationMS), right: true}, text(a.ID), optional(printable(deref(a.Message)))}
}

// answer shows what a receiver said, or why it said nothing.
func answer(status int, code *string) cell {
	if status != 0 {
		return text(strconv.Itoa(status))
	}
	return optional(deref(code))
}
