package postgres

import (
	"cmp"
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/oklog/ulid/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/eventtype"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// Event implements surehook.History.
func (s *Store) Event(ctx context.Context, tenant *string, id string) (*surehook.Event, error) {
	var q query
	if tenant != nil {
		q.Add(`id IN (?, ?) AND tenant = ?`, id, sharedID(id, *tenant), *tenant)
	} else {
		q.Add(`id = ?`, id)
	}
	var e *surehook.Event
	err := s.read(ctx, func(tx pgx.Tx) error {
		key, err := one(ctx, tx, "event", pgx.RowTo[int64], s.q(`SELECT key FROM surehook.event_keys`+q.Where()+` ORDER BY key DESC LIMIT 1`), q.Args...)
		if of, aliased := row.Unalias(id); aliased && tenant == nil && surehook.CodeOf(err) == surehook.NotFound {
			e, err = s.eventByAlias(ctx, tx, of, id)
			return err
		}
		if err != nil {
			return err
		}
		// By a key that the server knows when it plans, it looks at one partition.
		e, err = one(ctx, tx, "event", scanEventData, s.q(eventByKey), key)
		return err
	})
	return e, err
}

// eventByAlias looks among the events that have the id behind other tenants.
func (s *Store) eventByAlias(ctx context.Context, tx pgx.Tx, id, alias string) (*surehook.Event, error) {
	const many = 1000
	keys, err := collect(ctx, tx, pgx.RowTo[int64], s.q(`SELECT key FROM surehook.event_keys WHERE id >= $1 AND id < $2 ORDER BY id LIMIT $3`), id+" ", id+"!", many)
	if err != nil {
		return nil, err
	}
	return one(ctx, tx, "event", scanEventData, s.q(`SELECT `+eventColumns+`, e.data FROM surehook.events e WHERE e.key = ANY($1) AND e.alias = $2`), keys, alias)
}

const eventByKey = `SELECT ` + eventColumns + `, e.data FROM surehook.events e WHERE e.key = $1`

// EventByKey implements surehook.History.
func (s *Store) EventByKey(ctx context.Context, key int64) (*surehook.Event, error) {
	return find(ctx, s, "event", scanEventData, eventByKey, key)
}

// ListEvents implements surehook.History.
func (s *Store) ListEvents(ctx context.Context, f surehook.EventFilter, p surehook.Page) ([]*surehook.Event, error) {
	sql, args := eventQuery(f, p)
	return list(ctx, s, scanEvent, sql, args...)
}

// eventQuery chooses where to start from: few deliveries are pending or dead,
// so those are looked through, in their own order, rather than the events. Each
// OFFSET 0 keeps the server from reading a whole table at once instead of a few
// rows by their key.
func eventQuery(f surehook.EventFilter, p surehook.Page) (string, []any) {
	var q query
	from, key := ` FROM surehook.events e`, `e.key`
	switch {
	case f.Status == surehook.Pending:
		from, key = q.startFrom(`surehook.pending`, f), `x.event_key`
	case f.Status == surehook.Dead:
		from, key = q.startFrom(`surehook.dead_letters`, f), `x.event_key`
	case f.Endpoint != 0:
		from, key = q.startFromEndpoint(f, p), `x.event_key`
	case f.Status == surehook.Succeeded:
		seen, args := admin.AndVisibleTo(f.For, `x.endpoint_key`)
		q.Add(`EXISTS (SELECT 1 FROM surehook.attempts x WHERE x.event_key = e.key AND x.key >= e.key - `+keyHour+` AND `+succeeded+seen+` OFFSET 0)`, args...)
	}
	q.ofWindow(key, f, p.Cursor)
	if f.Above > 0 {
		q.Add(key+` >= ?`, f.Above)
	}
	if f.Subject != "" {
		q.Add(`position(? IN e.subjects) > 0`, row.Item(f.Subject))
	}
	switch prefix, ok := eventtype.Prefix(f.Type); {
	case ok:
		q.Add(`starts_with(e.type, ?)`, prefix)
	case f.Type != "":
		q.Add(`e.type = ?`, f.Type)
	}
	return `SELECT ` + eventColumns + from + q.Where() + ` ORDER BY ` + key + ` DESC` + q.Limit(p), q.Args
}

// ofWindow asks for a filter's tenant and partner, in its window, below a cursor.
func (q *query) ofWindow(key string, f surehook.EventFilter, cursor int64) {
	q.Before(key, cursor)
	q.keysWithin(key, f.Since, f.Until)
	q.within(`e.created_at`, f.Since, f.Until)
	if f.Tenant != "" {
		q.Add(`e.tenant = ? AND e.tenant <> ''`, f.Tenant) // the second half lets the partial index in
	}
	if f.Partner != "" {
		q.Add(`e.partner = ? AND e.partner <> ''`, f.Partner)
	}
}

// belowAt is the highest of the keys below which an endpoint has too many attempts, pending
// rows or dead letters: endpoint, below, offset.
const belowAt = `SELECT greatest((SELECT key FROM surehook.attempts WHERE endpoint_key = $1 AND key < $2 ORDER BY key DESC LIMIT 1 OFFSET $3),
	(SELECT event_key FROM surehook.pending WHERE endpoint_key = $1 AND event_key < $2 ORDER BY event_key DESC LIMIT 1 OFFSET $3),
	(SELECT event_key FROM surehook.dead_letters WHERE endpoint_key = $1 AND event_key < $2 ORDER BY event_key DESC LIMIT 1 OFFSET $3), 0)`

// EventBelow implements surehook.History. It counts in an index, which has the tenant or the
// partner: left to itself, the server reads all events of a large tenant, and sorts them.
func (s *Store) EventBelow(ctx context.Context, f surehook.EventFilter, cursor int64, n int) (key int64, err error) {
	if f.Endpoint != 0 {
		below := cmp.Or(cursor, maxKey)
		if !f.Until.IsZero() {
			below = min(below, highKey(f.Until))
		}
		return find(ctx, s, "event", pgx.RowTo[int64], belowAt, f.Endpoint, below, n-1)
	}
	var q query
	q.ofWindow(`e.key`, f, cursor)
	sql := `SELECT coalesce((SELECT e.key FROM surehook.events e` + q.Where() + ` ORDER BY e.key DESC LIMIT 1 OFFSET ` + q.Arg(n-1) + `), 0)`
	err = s.read(ctx, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `SELECT set_config('enable_sort', 'off', true), set_config('enable_bitmapscan', 'off', true), set_config('enable_seqscan', 'off', true)`); err != nil {
			return err
		}
		key, err = one(ctx, tx, "event", pgx.RowTo[int64], s.q(sql), q.Args...)
		return err
	})
	return key, err
}

// startFrom reads events by way of a table of deliveries, each event once.
func (q *query) startFrom(table string, f surehook.EventFilter) string {
	q.among(f.For, `x.endpoint_key`)
	if f.Endpoint != 0 {
		q.Add(`x.endpoint_key = ?`, f.Endpoint)
	} else {
		seen, args := admin.AndVisibleTo(f.For, `y.endpoint_key`)
		q.Add(`NOT EXISTS (SELECT 1 FROM `+table+` y WHERE y.event_key = x.event_key AND y.endpoint_key < x.endpoint_key`+seen+` OFFSET 0)`, args...)
	}
	return ` FROM ` + table + ` x` + eventOf(`x`)
}

// startFromEndpoint reads events by way of an endpoint's attempts that succeeded or, without
// a status, of all that is known of its deliveries.
func (q *query) startFromEndpoint(f surehook.EventFilter, p surehook.Page) string {
	part := func(table, cond string) string {
		sub := query{admin.Query{Args: q.Args}}
		sub.Add(`x.endpoint_key = ?`+cond, f.Endpoint)
		sub.among(f.For, `x.endpoint_key`)
		sub.Before(`x.event_key`, p.Cursor)
		sub.keysWithin(`x.event_key`, time.Time{}, f.Until)
		low := f.Above
		if !f.Since.IsZero() {
			low = max(low, lowKey(f.Since))
		}
		if low > 0 {
			sub.Add(`x.event_key >= ?`, low)
		}
		if low > 0 && table == `attempts` {
			sub.Add(`x.key >= ?`, low-hourOfKeys)
		}
		q.Args = sub.Args
		return `SELECT x.event_key FROM surehook.` + table + ` x` + sub.Where()
	}
	if f.Status == surehook.Succeeded {
		return ` FROM (` + part(`attempts`, and+succeeded) + ` GROUP BY x.event_key) x` + eventOf(`x`)
	}
	return ` FROM (` + part(`attempts`, ` AND x.flags & 2 = 0`) + ` UNION ` + part(`pending`, ``) + ` UNION ` + part(`dead_letters`, ``) + `) x` + eventOf(`x`)
}

// succeeded is an attempt x that ended its delivery, unless a replay began it
// anew.
const succeeded = `x.status = 1 AND x.flags & 2 = 0
	AND NOT EXISTS (SELECT 1 FROM surehook.pending y WHERE y.event_key = x.event_key AND y.endpoint_key = x.endpoint_key OFFSET 0)
	AND NOT EXISTS (SELECT 1 FROM surehook.dead_letters y WHERE y.event_key = x.event_key AND y.endpoint_key = x.endpoint_key OFFSET 0)`

// names joins event e and endpoint w to a row that has their keys: by one probe
// for each row, in one partition, whatever the server thinks of the number of
// rows.
func names(of string) string {
	return ` LEFT JOIN LATERAL (SELECT id, type, tenant, partner FROM surehook.events WHERE key = ` + of + `.event_key OFFSET 0) e ON true
	LEFT JOIN surehook.endpoints w ON w.key = ` + of + `.endpoint_key`
}

// attemptColumns are an attempt a with the names of what it belongs to.
const attemptColumns = `a.key, a.id, a.event_key, a.endpoint_key, a.number, a.status, a.code, a.http_status, a.error, a.response,
	a.created_at, a.duration_us, a.resolve_us, a.connect_us, a.tls_us, a.write_us, a.wait_us, a.read_us, a.next_due, a.flags,
	coalesce(e.id, ''), coalesce(e.type, ''), coalesce(w.id, ''), a.request_record, a.response_record, coalesce(e.tenant, '')`

func scanAttempt(r pgx.CollectableRow) (surehook.Attempt, error) {
	var a surehook.Attempt
	var id ulid.ULID
	var flags int
	err := r.Scan(&a.Key, (*[16]byte)(&id), &a.EventKey, &a.EndpointKey, &a.Number, intoStatus{&a.Status}, &a.Code, &a.HTTPStatus, &a.Error, &a.Response,
		intoTime{&a.CreatedAt}, intoDuration{&a.Duration}, intoDuration{&a.Phases.Resolve}, intoDuration{&a.Phases.Connect},
		intoDuration{&a.Phases.TLS}, intoDuration{&a.Phases.Write}, intoDuration{&a.Phases.Wait}, intoDuration{&a.Phases.Read},
		intoTime{&a.NextDue}, &flags, &a.EventID, &a.EventType, &a.EndpointID, &a.RequestRecord, &a.ResponseRecord, &a.EventTenant)
	a.ID, a.Late, a.Test = "dlv_"+id.String(), flags&row.Late != 0, flags&row.Test != 0
	return a, err
}

// EventAttempts implements surehook.History, newest first by Key.
func (s *Store) EventAttempts(ctx context.Context, event, endpoint int64, p surehook.Page) ([]surehook.Attempt, error) {
	var q query
	q.Add(`event_key = ? AND key >= ?`, event, event-hourOfKeys)
	if endpoint != 0 {
		q.Add(`endpoint_key = ?`, endpoint)
	}
	return s.attempts(ctx, &q, p)
}

// EndpointAttempts implements surehook.History.
func (s *Store) EndpointAttempts(ctx context.Context, endpoint int64, p surehook.Page) ([]surehook.Attempt, error) {
	var q query
	q.Add(`endpoint_key = ?`, endpoint)
	return s.attempts(ctx, &q, p)
}

// attempts finds the page first, and then the names for it alone.
func (s *Store) attempts(ctx context.Context, q *query, p surehook.Page) ([]surehook.Attempt, error) {
	q.Before(`key`, p.Cursor)
	page := `(SELECT * FROM surehook.attempts` + q.Where() + ` ORDER BY key DESC` + q.Limit(p) + `) a`
	return list(ctx, s, scanAttempt, `SELECT `+attemptColumns+` FROM `+page+names(`a`)+` ORDER BY a.key DESC`, q.Args...)
}

// LatestAttempts implements surehook.History.
func (s *Store) LatestAttempts(ctx context.Context, endpoints []int64) (map[int64]surehook.Attempt, error) {
	rows, err := list(ctx, s, scanAttempt, `SELECT `+attemptColumns+` FROM unnest($1::bigint[]) k(key)
		CROSS JOIN LATERAL (SELECT * FROM surehook.attempts WHERE endpoint_key = k.key ORDER BY key DESC LIMIT 1) a`+names(`a`), endpoints)
	out := make(map[int64]surehook.Attempt, len(rows))
	for _, a := range rows {
		out[a.EndpointKey] = a
	}
	return out, err
}
