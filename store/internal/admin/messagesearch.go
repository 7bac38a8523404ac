package admin

import (
	"context"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/store/internal/row"
)

// These describe the delivery of the event e to the endpoint $1.
const (
	ofPending      = ` FROM surehook.pending p WHERE p.event_key = e.key AND p.endpoint_key = $1`
	ofAttempts     = ` FROM surehook.attempts x WHERE x.event_key = e.key AND x.endpoint_key = $1`
	ofLatest       = ofAttempts + ` ORDER BY x.number DESC, x.status LIMIT 1`
	deliveryStatus = `coalesce((SELECT CASE WHEN p.attempt = 0 THEN 1 ELSE 3 END` + ofPending + `),
		(SELECT CASE WHEN x.status = 1 THEN 0 ELSE 2 END` + ofLatest + `), -1)`
)

func eventColumns(e *surehook.Event) columns {
	return columns{
		{"key", &e.Key}, {"tenant", &e.Tenant}, {"partner", &e.Partner}, {"id", &e.ID}, {"type", &e.Type}, {"identity", &e.Identity},
		{"subjects", &e.Subjects}, {"occurred_at", &e.OccurredAt}, {"created_at", &e.CreatedAt}, {"data IS NULL", &e.Erased},
		{"message", encoded(&e.Message, nil, row.ParseMessage)},
	}.of("e")
}

var (
	events = source[surehook.Event]{what: "message", from: `events e`, columns: eventColumns}

	messages = source[messagelog.Message]{what: "message", from: `events e`,
		columns: func(m *messagelog.Message) columns { return eventColumns(&m.Event) }}

	deliveries = source[messagelog.Message]{what: "message", from: `events e`, columns: func(m *messagelog.Message) columns {
		return append(eventColumns(&m.Event), columns{
			{deliveryStatus, &m.Status}, {`(SELECT p.due` + ofPending + `)`, &m.NextAttempt}, {`(SELECT min(x.status) = 1` + ofAttempts + `)`, &m.Succeeded},
		}...)
	}}
)

// attemptSource returns a source for one search at a time.
func attemptSource() source[messagelog.Attempt] {
	var id []byte
	var status int
	return source[messagelog.Attempt]{what: "attempt", from: `attempts a`,
		columns: func(a *messagelog.Attempt) columns {
			return columns{
				{"a.key", &a.Key}, {"a.id", &id}, {"a.event_key", &a.EventKey}, {"a.endpoint_key", &a.EndpointKey}, {"a.status", &status},
				{"a.code", (*string)(&a.Code)}, {"a.http_status", &a.HTTPStatus}, {"a.error", &a.Error}, {"a.response", &a.Response},
				{"a.created_at", &a.CreatedAt}, {"a.duration_us * 1000", (*int64)(&a.Duration)}, {"a.request_record", &a.RequestRecord},
				{"(SELECT w.id FROM surehook.endpoints w WHERE w.key = a.endpoint_key)", &a.EndpointID},
			}
		},
		finish: func(_ Tx, a *messagelog.Attempt) {
			a.ID, a.Status = "dlv_"+ulid.ULID(id).String(), row.Statuses[status]
		},
	}
}

func (m messageLog) Messages(ctx context.Context, s messagelog.Search) (page messagelog.Page[messagelog.Message], err error) {
	from, t := messages, timeline{table: `events e`, key: `e.key`, time: `e.occurred_at`}
	if s.Endpoint != 0 {
		from = deliveries
		t.scope.Add(`CAST(? AS bigint) <> 0`, s.Endpoint) // every statement has to use $1
	}
	t.scope.Add(`e.tenant = ? AND e.tenant <> ''`, s.Tenant)
	err = m.db.Read(ctx, func(tx Tx) error {
		page, err = search(tx, from, t, s, func(q *Query) {
			q.matchEvent(s.MessageFilter)
			switch {
			case s.Endpoint == 0:
				return
			case s.Status != nil:
				q.Add(deliveryStatus+` = ?`, *s.Status)
			case !s.Unqueued:
				q.Add(deliveryStatus + ` >= 0`)
			}
			if s.StatusClass != nil {
				q.Add(`(SELECT x.http_status / 100 * 100`+ofLatest+`) = ?`, *s.StatusClass)
			}
		})
		return err
	})
	return page, err
}

func attemptTimeline(s messagelog.Search) timeline {
	t := timeline{table: `attempts a`, key: `a.key`, time: `a.created_at`}
	if s.Event != 0 {
		t.key, t.short = `+a.key`, true // + sorts the event's few attempts instead of walking the endpoint's index
		t.scope.Add(`a.event_key = ?`, s.Event)
		t.scope.VisibleTo(surehook.Viewer{Tenant: s.Tenant}, `a.endpoint_key`)
	}
	if s.Endpoint != 0 {
		t.scope.Add(`a.endpoint_key = ?`, s.Endpoint)
	}
	return t
}

func (m messageLog) Attempts(ctx context.Context, s messagelog.Search) (page messagelog.Page[messagelog.Attempt], err error) {
	err = m.db.Read(ctx, func(tx Tx) error {
		page, err = search(tx, attemptSource(), attemptTimeline(s), s, func(q *Query) {
			if s.Status != nil {
				q.Add(`CASE WHEN a.status = 1 THEN 0 ELSE 2 END = ?`, *s.Status)
			}
			if s.StatusClass != nil {
				q.Add(`a.http_status / 100 * 100 = ?`, *s.StatusClass)
			}
			event := Query{Args: q.Args}
			event.matchEvent(s.MessageFilter)
			q.Args = event.Args
			q.Add(`(SELECT ` + event.Conds + ` FROM surehook.events e WHERE e.key = a.event_key)`)
		})
		read := map[int64]*surehook.Event{}
		for _, a := range page.Rows {
			if err == nil && read[a.EventKey] == nil {
				read[a.EventKey], err = events.one(tx, `WHERE e.key = $1`, a.EventKey)
			}
			a.Event = read[a.EventKey]
		}
		return err
	})
	return page, err
}

func (m messageLog) AttemptKey(ctx context.Context, s messagelog.Search, id ulid.ULID) (key int64, err error) {
	started, t := ulid.Time(id.Time()), attemptTimeline(s)
	err = m.db.Read(ctx, func(tx Tx) error {
		q, err := t.between(tx, started.Add(-time.Second), started.Add(time.Second))
		if err != nil {
			return err
		}
		q.Add(`a.id = ?`, id[:])
		key, err = scalar[int64](tx, "attempt", `SELECT a.key FROM surehook.attempts a`+q.Where()+` LIMIT 1`, q.Args...)
		return err
	})
	return key, err
}

// matchEvent filters the event e, and leaves out Surehook's own events.
func (q *Query) matchEvent(f surehook.MessageFilter) {
	q.Add(`e.about = '' AND e.type <> 'webhook.test'`)
	q.filter(`e.partner = ?`, f.Partner)
	q.oneOf(`e.type`, f.Types)
	if f.Channel != "" {
		q.Add(`replace(e.subjects, ?, '') <> e.subjects`, row.Item(f.Channel))
	}
	if f.Tag != "" {
		q.Add(`replace(e.message, ?, '') <> e.message`, row.Item(row.TagPrefix+f.Tag))
	}
}

// oneOf selects rows whose column, which needs no escaping in JSON, is among the values, if there are any.
func (q *Query) oneOf(column string, values []string) {
	if len(values) > 0 {
		q.filter(`replace(?, '"' || `+column+` || '"', '') <> ?`, row.List(values))
	}
}

// beyond selects the rows past a search's cursor, and returns its ORDER BY clause.
func (q *Query) beyond(key string, s messagelog.Search) string {
	if s.Ascending {
		q.Add(key+` > ?`, s.Cursor)
		return ` ORDER BY ` + key
	}
	q.Before(key, s.Cursor)
	return ` ORDER BY ` + key + ` DESC`
}

func (q *Query) clone() Query { return Query{Args: slices.Clone(q.Args), Conds: q.Conds} }
