package admin

import (
	"context"
	"slices"
	"strings"

	"github.com/oklog/ulid/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/attemptlog"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/store/internal/row"
)

// attemptSource returns a source for one query at a time. Only an expired delivery's attempt gets its event's names.
func attemptSource() source[surehook.Attempt] {
	var id []byte
	var status, flags int
	nanos := func(column string) string { return `CAST(a.` + column + ` AS bigint) * 1000` }
	return source[surehook.Attempt]{what: "attempt", from: `attempts a`,
		columns: func(a *surehook.Attempt) columns {
			p := &a.Phases
			return columns{
				{"a.key", &a.Key}, {"a.id", &id}, {"a.event_key", &a.EventKey}, {"a.endpoint_key", &a.EndpointKey}, {"a.number", &a.Number},
				{"a.status", &status}, {"a.flags", &flags}, {"a.code", (*string)(&a.Code)}, {"a.http_status", &a.HTTPStatus}, {"a.error", &a.Error},
				{"a.response", &a.Response}, {"a.request_record", &a.RequestRecord}, {"a.response_record", &a.ResponseRecord},
				{"a.created_at", &a.CreatedAt}, {"a.next_due", &a.NextDue}, {nanos("duration_us"), (*int64)(&a.Duration)},
				{nanos("resolve_us"), (*int64)(&p.Resolve)}, {nanos("connect_us"), (*int64)(&p.Connect)}, {nanos("tls_us"), (*int64)(&p.TLS)},
				{nanos("write_us"), (*int64)(&p.Write)}, {nanos("wait_us"), (*int64)(&p.Wait)}, {nanos("read_us"), (*int64)(&p.Read)},
				{"(SELECT w.id FROM surehook.endpoints w WHERE w.key = a.endpoint_key)", &a.EndpointID},
			}
		},
		finish: func(tx Tx, a *surehook.Attempt) {
			var padded ulid.ULID
			copy(padded[:], id)
			a.ID = "dlv_" + padded.String()
			if len(id) != len(padded) {
				tx.NoteDamage(Damage{Table: "attempts", ID: a.ID, Column: "id"})
			}
			a.Status = row.Status(status)
			if slices.Index(row.Statuses, a.Status) != status {
				tx.NoteDamage(Damage{Table: "attempts", ID: a.ID, Column: "status"})
			}
			a.Late = flags&row.Late != 0
			a.Test = flags&row.Test != 0
			restoreNames(a)
		},
	}
}

// endpointTimeline returns an endpoint's attempts in a range.
func endpointTimeline(endpoint int64, keys KeyRange) timeline {
	t := timeline{table: `attempts a`, key: `a.key`, keys: keys}
	t.scope.Add(`a.endpoint_key = ?`, endpoint)
	return t
}

// eventAttemptTimeline returns an event's attempts at one endpoint, or at all if endpoint is 0.
// It sorts the event's few attempts instead of walking the endpoint's index.
func eventAttemptTimeline(tx HistoryTx, event, endpoint int64) timeline {
	t := timeline{table: `attempts a`, key: unindexed + `a.key`, keys: KeyRange{tx.EarliestAttempt(event), AllKeys.High}}
	t.scope.Add(`a.event_key = ?`, event)
	if endpoint != 0 {
		t.scope.Add(`a.endpoint_key = ?`, endpoint)
	}
	return t
}

// nameEvents reads the attempts' events that match where, and copies their names to the attempts.
func nameEvents(tx HistoryTx, attempts []*surehook.Attempt, where Query) (map[int64]*surehook.Event, error) {
	found, err := eventsByKey(tx, keysOf(attempts, func(a *surehook.Attempt) int64 { return a.EventKey }), where)
	if err != nil {
		return nil, err
	}
	statuses, err := scheduleStatuses(tx, found)
	for _, a := range attempts {
		if e := found[a.EventKey]; e != nil {
			a.EventID = e.ID
			a.EventType = e.Type
			a.EventTenant = e.Tenant
			a.EventPartner = e.Partner
			a.EventErased = e.Erased
			a.EventSchedule = statuses[e.Key]
		}
	}
	return found, err
}

// attemptPage reads a page of a timeline. If keep is not nil, it selects among the attempts.
func attemptPage(tx HistoryTx, t timeline, keep func(*surehook.Attempt) bool, p surehook.Page) ([]surehook.Attempt, error) {
	return values(fill(row.PageSize(p), t.keys.below(p.Cursor).High, func(below int64, n int) ([]*surehook.Attempt, int64, error) {
		rows, err := attemptSource().along(tx, t.after(below), n)
		if err != nil {
			return nil, 0, err
		}
		last := lastOf(keysOf(rows, func(a *surehook.Attempt) int64 { return a.Key }), n)
		_, err = nameEvents(tx, rows, Query{})
		if keep != nil {
			rows = slices.DeleteFunc(rows, func(a *surehook.Attempt) bool { return !keep(a) })
		}
		return rows, last, err
	}))
}

// EventAttempts lists an event's attempts at one endpoint, or at all if endpoint is 0, newest first.
func (s Store) EventAttempts(ctx context.Context, event, endpoint int64, p surehook.Page) ([]surehook.Attempt, error) {
	return readHistory(ctx, s.db, func(tx HistoryTx) ([]surehook.Attempt, error) {
		return attemptPage(tx, eventAttemptTimeline(tx, event, endpoint), nil, p)
	})
}

// EndpointAttempts lists an endpoint's attempts, newest first.
func (s Store) EndpointAttempts(ctx context.Context, endpoint int64, p surehook.Page) ([]surehook.Attempt, error) {
	return readHistory(ctx, s.db, func(tx HistoryTx) ([]surehook.Attempt, error) {
		return attemptPage(tx, endpointTimeline(endpoint, AllKeys), nil, p)
	})
}

// SearchAttempts implements storage.History.
func (s Store) SearchAttempts(ctx context.Context, f attemptlog.Filter, p surehook.Page, scanLimit int) (rows []surehook.Attempt, resume int64, err error) {
	rows, err = readHistory(ctx, s.db, func(tx HistoryTx) ([]surehook.Attempt, error) {
		t := eventAttemptTimeline(tx, f.Event, f.Endpoint)
		if f.Event == 0 {
			keys, err := keysAround(tx, f.Since, f.Until, clockSlack)
			if err != nil {
				return nil, err
			}
			t = endpointTimeline(f.Endpoint, keys.below(p.Cursor))
			if resume, err = t.nth(tx, scanLimit); err != nil {
				return nil, err
			}
		}
		t.scope.matchAttempt(f)
		return attemptPage(tx, t.through(resume), func(a *surehook.Attempt) bool { return namesEventOfType(a, f.EventType) }, p)
	})
	return rows, resume, err
}

// namesEventOfType reports whether an attempt's event is known, and matches a pattern as in Query.ofType.
func namesEventOfType(a *surehook.Attempt, pattern string) bool {
	if a.EventID == "" {
		return false
	}
	if prefix, ok := accept.TypePrefix(pattern); ok {
		return strings.HasPrefix(a.EventType, prefix)
	}
	return pattern == "" || pattern == a.EventType
}

// matchAttempt selects attempts a by their own columns.
func (q *Query) matchAttempt(f attemptlog.Filter) {
	q.Within(`a.created_at`, f.Since, f.Until)
	q.filter(`a.code = ?`, string(f.Code))
	if f.Status != "" {
		q.Add(`a.status = ?`, slices.Index(row.Statuses, f.Status))
	}
	if f.Outcome == surehook.AttemptSucceeded {
		q.Add(`a.` + row.IsSucceeded)
	} else if f.Outcome != "" {
		q.Add(`a.` + row.NotSucceeded)
	}
	if f.HTTPStatus != 0 {
		q.Add(`a.http_status = ?`, f.HTTPStatus)
	}
}

// LatestAttempts returns the latest attempt of each endpoint that has one, including tests.
func (s Store) LatestAttempts(ctx context.Context, endpoints []int64) (map[int64]surehook.Attempt, error) {
	return readHistory(ctx, s.db, func(tx HistoryTx) (map[int64]surehook.Attempt, error) {
		rows, err := latestAttempts(tx, endpoints, Query{})
		out := make(map[int64]surehook.Attempt, len(rows))
		for _, a := range rows {
			out[a.EndpointKey] = *a
		}
		return out, err
	})
}

// latestAttempts reads each endpoint's latest attempt a that matches where.
func latestAttempts(tx HistoryTx, endpoints []int64, where Query) ([]*surehook.Attempt, error) {
	if len(endpoints) == 0 {
		return nil, nil
	}
	from := attemptSource()
	missing := slices.Clone(endpoints)
	found := make(map[int64]*surehook.Attempt)
	err := tx.Walk(AllKeys, false, func(part KeyRange) (bool, error) {
		q := where.Clone()
		q.InRange(`a.key`, part)
		rows, err := from.scan(tx, func(dest []any, visit func()) error { return tx.QueryLatest(from.names(), missing, q, dest, visit) })
		for _, a := range rows {
			found[a.EndpointKey] = a
		}
		missing = slices.DeleteFunc(missing, func(key int64) bool { return found[key] != nil })
		return len(missing) == 0, err
	})
	if err != nil {
		return nil, err
	}
	rows := inOrder(endpoints, found)
	_, err = nameEvents(tx, rows, Query{})
	return rows, err
}
