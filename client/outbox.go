package client

import (
	"bytes"
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/text/parse"
)

// Outbox writes events to the table surehook_outbox in your own database, which a server
// drains. It needs no connection to that server.
type Outbox struct {
	// Database is postgres, mysql or sqlite, as for the command surehook outbox schema.
	Database string
	// MaxEventBytes is the server's --max-event-bytes. The default is 1 MiB.
	MaxEventBytes int
}

var placeholders = map[string]string{"postgres": "$1", "mysql": "?", "sqlite": "?"}

// Enqueue inserts an event in your transaction, and returns its ID. As with
// [Client.Publish], an event without TenantID reaches no customer's endpoint.
func (o Outbox) Enqueue(ctx context.Context, tx *sql.Tx, e Event) (id string, err error) {
	placeholder, ok := placeholders[o.Database]
	if !ok {
		return "", surehook.Invalid("Database", "must be postgres, mysql or sqlite")
	}
	e.ID = cmp.Or(e.ID, newID())
	row, err := o.Row(e)
	if err != nil {
		return "", err
	}
	if _, err := tx.ExecContext(ctx, "INSERT INTO surehook_outbox (event) VALUES ("+placeholder+")", row); err != nil {
		return "", fmt.Errorf("enqueueing event %s: %w", e.ID, err)
	}
	return e.ID, nil
}

// Row returns the text for the table's event column, to insert with another driver or an
// ORM. The error for an invalid field is a *surehook.Error. [ParseEvent] reads the text back.
func (o Outbox) Row(e Event) (string, error) {
	e.ID = cmp.Or(e.ID, newID())
	e.Data = bytes.TrimSpace(e.Data)
	if err := o.validate(e); err != nil {
		return "", err
	}
	row, err := e.encode()
	return string(row), err
}

// validate applies the server's rules, because the server reads the row too late to tell the caller.
func (o Outbox) validate(e Event) (err error) {
	event := surehook.Event{
		ID: e.ID, Type: e.Type, Tenant: e.TenantID, Platform: e.Platform, Identity: e.IdentityID, Owner: e.Owner,
		Subjects: e.Subjects, Headers: e.Headers, WebhookIDs: e.WebhookIDs, Data: e.Data,
	}
	if event.OccurredAt, err = optionalTime("occurred_at", e.OccurredAt); err != nil {
		return err
	}
	if event.DeliverAt, err = optionalTime("deliver_at", e.DeliverAt); err != nil {
		return err
	}
	bounds := accept.Usual
	bounds.Bytes = cmp.Or(o.MaxEventBytes, bounds.Bytes)
	return accept.Event(&event, bounds, time.Now(), nil) // it has an ID, and needs no generator
}

func optionalTime(field, text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	t, err := parse.Time(text)
	if err != nil {
		return t, surehook.Invalid(field, "must be an RFC 3339 time")
	}
	return t, nil
}
