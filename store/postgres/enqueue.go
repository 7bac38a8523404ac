package postgres

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
)

// Schema names the schema that a server keeps its tables in, for programs that
// add events to it in transactions of their own. They need no Store, and a role
// that may do nothing but call the function enqueue. "" is "surehook".
type Schema string

// EnqueueTx adds events to the schema "surehook" as part of tx, and gives their
// ids. They are accepted when tx is committed, and delivered from then on; if it
// is rolled back there never were any. Neither this call nor the transaction,
// however long it stays open, makes others wait.
//
// All events are added or none. An id that is there already, with the same
// content, is the same event. After an error tx can only be rolled back, unless
// the error is that an event is invalid. For events with a DeliverAt, the role must
// be allowed to call the function enqueue_at; with Headers, enqueue_with_headers;
// and with WebhookIDs, enqueue_to. An unknown name in WebhookIDs aborts tx.
//
// In a serializable transaction, an ID is not checked until the event leaves the
// outbox. An event whose ID has other content then becomes dead letters.
func EnqueueTx(ctx context.Context, tx pgx.Tx, events ...surehook.Event) ([]string, error) {
	return Schema("").EnqueueTx(ctx, tx, events...)
}

// EnqueueSQL is EnqueueTx for database/sql, with any driver for PostgreSQL.
func EnqueueSQL(ctx context.Context, tx *sql.Tx, events ...surehook.Event) ([]string, error) {
	return Schema("").EnqueueSQL(ctx, tx, events...)
}

// EnqueueTx is the function of that name for this schema.
func (s Schema) EnqueueTx(ctx context.Context, tx pgx.Tx, events ...surehook.Event) ([]string, error) {
	return s.enqueue(events, func(query, arg string) ([]string, error) {
		rows, err := tx.Query(ctx, query, arg)
		if err != nil {
			return nil, err
		}
		return pgx.CollectRows(rows, pgx.RowTo[string])
	})
}

// EnqueueSQL is the function of that name for this schema.
func (s Schema) EnqueueSQL(ctx context.Context, tx *sql.Tx, events ...surehook.Event) ([]string, error) {
	return s.enqueue(events, func(query, arg string) (ids []string, err error) {
		rows, err := tx.QueryContext(ctx, query, arg)
		if err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, rows.Close()) }()
		for rows.Next() {
			var id string
			if err := rows.Scan(&id); err != nil {
				return nil, err
			}
			ids = append(ids, id)
		}
		return ids, rows.Err()
	})
}

// enqueueSQL adds all events of a call. data travels as text inside the text, so
// that it keeps its bytes.
const enqueueSQL = `SELECT surehook.enqueue(` + enqueueArguments + `)` + enqueueRows

// enqueueAtSQL is enqueueSQL for a call with a scheduled event.
const enqueueAtSQL = `SELECT surehook.enqueue_at(x.deliver_at, ` + enqueueArguments + `)` + enqueueRows

// enqueueWithHeadersSQL is enqueueAtSQL for a call with an event that has headers.
const enqueueWithHeadersSQL = `SELECT surehook.enqueue_with_headers(x.headers, ` + enqueueArguments + `, x.deliver_at)` + enqueueRows

// enqueueToSQL is enqueueWithHeadersSQL for a call with an event that names its endpoints.
const enqueueToSQL = `SELECT surehook.enqueue_to(x.webhook_ids, ` + enqueueArguments + `, x.deliver_at, x.headers)` + enqueueRows

const enqueueArguments = `x.type, x.data::json, x.tenant, x.id, x.owner, x.identity,
	ARRAY(SELECT json_array_elements_text(x.subjects)), x.occurred_at::timestamptz, x.trace`

const enqueueRows = `
	FROM json_to_recordset($1::text::json) AS x(type text, data text, tenant text, id text, owner text, identity text, subjects json,
		occurred_at text, trace text, deliver_at timestamptz, headers json, webhook_ids text[])`

// outboxEvent is an event as enqueueSQL reads it.
type outboxEvent struct {
	Type       string   `json:"type"`
	Data       string   `json:"data"`
	Tenant     string   `json:"tenant"`
	ID         string   `json:"id"`
	Owner      string   `json:"owner"`
	Identity   string   `json:"identity"`
	Subjects   []string `json:"subjects"`
	OccurredAt string   `json:"occurred_at"`
	Trace      string   `json:"trace"`

	DeliverAt  time.Time         `json:"deliver_at,omitzero"`
	Headers    map[string]string `json:"headers,omitempty"`
	WebhookIDs []string          `json:"webhook_ids,omitempty"`
}

// enqueueFunction returns the simplest function that can add the events, since each needs its own grant.
func enqueueFunction(events []*surehook.Event) (name, statement string) {
	if slices.ContainsFunc(events, func(e *surehook.Event) bool { return e.WebhookIDs != nil }) {
		return "enqueue_to", enqueueToSQL
	}
	if slices.ContainsFunc(events, func(e *surehook.Event) bool { return len(e.Headers) > 0 }) {
		return "enqueue_with_headers", enqueueWithHeadersSQL
	}
	if slices.ContainsFunc(events, func(e *surehook.Event) bool { return !e.DeliverAt.IsZero() }) {
		return "enqueue_at", enqueueAtSQL
	}
	return "enqueue", enqueueSQL
}

// enqueue checks the events, as those that come by the API are, and has query
// add them.
func (s Schema) enqueue(events []surehook.Event, query func(query, arg string) ([]string, error)) ([]string, error) {
	if s == "" {
		s = defaultSchema
	}
	if !schemaName.MatchString(string(s)) {
		return nil, surehook.Invalid("schema", "must be at most 63 lowercase letters, digits and underscores")
	}
	accepted, err := accept.Events(events, time.Now())
	if err != nil || len(events) == 0 {
		return nil, err
	}
	var ids []string
	for len(accepted) > 0 { // enqueue_to takes only events that name their endpoints
		n := 1
		for n < len(accepted) && (accepted[n].WebhookIDs == nil) == (accepted[0].WebhookIDs == nil) {
			n++
		}
		added, err := s.add(accepted[:n], query)
		if err != nil {
			return nil, err
		}
		ids = append(ids, added...)
		accepted = accepted[n:]
	}
	return ids, nil
}

// platformTenant is the tenant argument that sets Event.Platform.
const platformTenant = "the platform"

// add inserts valid events with one statement.
func (s Schema) add(accepted []*surehook.Event, query func(query, arg string) ([]string, error)) ([]string, error) {
	list := make([]outboxEvent, len(accepted))
	function, statement := enqueueFunction(accepted)
	for i, e := range accepted {
		list[i] = outboxEvent{Type: e.Type, Data: string(e.Data), Tenant: e.Tenant, ID: e.ID, Owner: e.Owner, Identity: e.Identity,
			Subjects: append([]string{}, e.Subjects...), OccurredAt: e.OccurredAt.Format("2006-01-02T15:04:05.000Z07:00"), Trace: e.Trace, DeliverAt: e.DeliverAt,
			Headers: e.Headers, WebhookIDs: e.WebhookIDs}
		if e.Platform {
			list[i].Tenant = platformTenant
		}
	}
	var arg strings.Builder
	enc := json.NewEncoder(&arg)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(list); err != nil {
		return nil, fmt.Errorf("postgres: %w", err)
	}
	ids, err := query(inSchema(statement, pgx.Identifier{string(s)}.Sanitize()), arg.String())
	if err != nil {
		return nil, s.refused(function, err)
	}
	return ids, nil
}

// refused gives an error of the function, or of what keeps it from running, our
// code. Drivers agree on how to tell the state.
func (s Schema) refused(function string, err error) error {
	state, ok := errors.AsType[interface {
		error
		SQLState() string
	}](err)
	if !ok {
		return wrap(err)
	}
	switch state.SQLState() {
	case "23505":
		return surehook.Errorf(surehook.Conflict, "an event with this ID already exists with different content").WithCause(err)
	case "22023":
		return surehook.Errorf(surehook.InvalidRequest, "the database rejected the event").WithCause(err)
	case "23503":
		return surehook.Invalid("webhook_ids", "has a name that is not the ID or uid of an endpoint of the event's tenant").WithCause(err)
	case "42501":
		return surehook.Errorf(surehook.Forbidden, "this role may not add events; it needs USAGE on the schema %s and EXECUTE on its function %s", s, function).WithCause(err)
	case "3F000", "42883":
		return surehook.Errorf(surehook.NotFound, "there is no function %s.%s in this database; start surehook on it once, or specify the schema", s, function).WithCause(err)
	}
	return wrap(err)
}
