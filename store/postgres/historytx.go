package postgres

import (
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// beginHistory begins a historyTx. Its statements are all written for an index. Without
// the settings, the planner would read and sort all events of a tenant that it takes for small.
//
// A page costs as much as a row, so that the index with the fewest rows wins. The planner
// cannot see that a tenant's events are stored in key order. With the usual costs, it would
// avoid a large tenant's index and filter the events of all tenants instead.
const beginHistory = beginRead + `, set_config('enable_seqscan', 'off', true), set_config('enable_bitmapscan', 'off', true),
	set_config('seq_page_cost', '0.01', true), set_config('random_page_cost', '0.01', true); SAVEPOINT history`

// historyTx implements admin.HistoryTx. Each statement names a few daily partitions.
type historyTx struct {
	*adminTx
	locked int   // partitions opened since the savepoint, at most
	oldest int64 // the lowest key of the oldest partition; 0 until it is read
}

func (s *Store) readHistory(ctx context.Context, f func(*historyTx) error) error {
	return s.readIn(ctx, beginHistory, func(ctx context.Context, tx pgx.Tx) error { return f(&historyTx{adminTx: s.adminTx(ctx, tx)}) })
}

func (d adminDB) ReadHistory(ctx context.Context, f func(admin.HistoryTx) error) error {
	return d.s.readHistory(ctx, func(tx *historyTx) error { return f(tx) })
}

func (*historyTx) Keys(since, until time.Time) (admin.KeyRange, error) {
	keys := admin.AllKeys
	if !since.IsZero() {
		keys.Low = timeKey(since)
	}
	if !until.IsZero() {
		keys.High = timeKey(until.Add(time.Millisecond))
	}
	return keys, nil
}

func (*adminTx) EarliestAttempt(event int64) int64 { return max(event-hourOfKeys, 0) }

// QueryByEvent probes once for each event. OFFSET 0 keeps the planner from making a join of it.
func (t *historyTx) QueryByEvent(l admin.Lookup, dest []any, visit func()) error {
	if len(l.Events) == 0 {
		return nil
	}
	table, eventKey := l.From()
	probe := func(from string, q admin.Query) error {
		q.Add(eventKey + ` = k.key`)
		sql := `SELECT found.* FROM ` + from + ` CROSS JOIN LATERAL (SELECT ` + l.Columns + ` FROM ` + table + q.Where() + ` OFFSET 0) found`
		if l.Columns == "" {
			sql = `SELECT k.key FROM ` + from + ` CROSS JOIN LATERAL (SELECT FROM ` + table + q.Where() + ` LIMIT 1) found`
		}
		return t.Query(sql, q.Args, dest, visit)
	}
	switch l.Table {
	case "events":
		return t.byEventDays(l.Events, l.Where, probe)
	case "attempts":
		return t.byAttemptDays(l.Events, l.Where, probe)
	}
	q := l.Where.Clone()
	from := eachKey(&q, l.Events)
	return probe(from, q)
}

// eachKey returns a FROM item with one row k for each key.
func eachKey(q *admin.Query, keys []int64) string {
	return `unnest(` + q.Arg(keys) + `::bigint[]) k(key)`
}

// byEventDays calls probe for groups of events k that lie close together. It adds their
// partitions to the conditions on the event e.
func (t *historyTx) byEventDays(events []int64, where admin.Query, probe func(from string, q admin.Query) error) error {
	for rest := slices.Sorted(slices.Values(events)); len(rest) > 0; {
		n, _ := slices.BinarySearch(rest, addDays(dayOf(rest[0]), partDays))
		n = max(n, 1)
		keys := admin.KeyRange{Low: rest[0], High: rest[n-1] + 1}
		if err := t.open(keys); err != nil {
			return err
		}
		q := where.Clone()
		q.InRange(`e.key`, keys)
		from := eachKey(&q, rest[:n])
		if err := probe(from, q); err != nil {
			return err
		}
		rest = rest[n:]
	}
	return nil
}

// byAttemptDays calls probe for pairs of an event k and a day on which it may have attempts.
// It adds that day to the conditions on the attempt x.
//
// Any day after an event can hold a retry or a replay of it, but few do. So each day is
// first asked for the oldest event that it has, and older events are not looked up there.
func (t *historyTx) byAttemptDays(events []int64, where admin.Query, probe func(from string, q admin.Query) error) error {
	oldest := slices.Min(events)
	return t.Walk(admin.KeyRange{Low: t.EarliestAttempt(oldest), High: maxKey}, true, func(part admin.KeyRange) (bool, error) {
		q := where.Clone()
		ofDay := `x.key >= d.low AND x.key < d.high AND x.key >= ` + q.Arg(part.Low) + ` AND x.key < ` + q.Arg(part.High)
		q.Add(ofDay)
		bounds := t.dayBounds(part)
		from := `(SELECT unnest(` + q.Arg(bounds[:len(bounds)-1]) + `::bigint[]) AS low, unnest(` + q.Arg(bounds[1:]) + `::bigint[]) AS high) d
			CROSS JOIN LATERAL (SELECT x.event_key FROM surehook.attempts x WHERE ` + ofDay + ` AND x.event_key >= ` + q.Arg(oldest) + `
				ORDER BY x.event_key LIMIT 1) oldest
			CROSS JOIN LATERAL (SELECT k.key FROM ` + eachKey(&q, events) + ` WHERE k.key >= oldest.event_key AND k.key - ` + keyHour + ` < d.high OFFSET 0) k`
		return false, probe(from, q)
	})
}

func (t *historyTx) QueryLatest(columns string, endpoints []int64, where admin.Query, dest []any, visit func()) error {
	where.Add(`a.endpoint_key = k.key`)
	sql := `SELECT found.* FROM ` + eachKey(&where, endpoints) + `
		CROSS JOIN LATERAL (SELECT ` + columns + ` FROM surehook.attempts a` + where.Where() + ` ORDER BY a.key DESC LIMIT 1) found`
	return t.Query(sql, where.Args, dest, visit)
}

func (*historyTx) NewestAttempts(q *admin.Query, endpoints []int64, keys admin.KeyRange, n int) string {
	return `(SELECT x.endpoint_key, x.status, x.created_at FROM ` + eachKey(q, endpoints) + ` CROSS JOIN LATERAL (
		SELECT endpoint_key, status, created_at, flags, code, duration_us FROM surehook.attempts
		WHERE endpoint_key = k.key AND key >= ` + q.Arg(keys.Low) + ` AND key < ` + q.Arg(keys.High) + ` ORDER BY key DESC LIMIT ` + q.Arg(n) + `) x
		WHERE ` + row.CountedSQL(`code`) + `) a`
}

// Highest asks for an order that only the endpoint's index has. With a plain equality,
// the planner walks the primary key if a few endpoints have most of the rows.
func (t *historyTx) Highest(index admin.EndpointIndex, endpoints []int64, keys admin.KeyRange, n int) ([]int64, error) {
	if len(endpoints) == 0 {
		return nil, nil
	}
	column := `x.` + index.Column
	return collect(t.ctx, t.tx, pgx.RowTo[int64], t.s.q(`SELECT DISTINCT found.* FROM unnest($1::bigint[]) k(key) CROSS JOIN LATERAL (
		SELECT `+column+` FROM surehook.`+index.Table+` x WHERE x.endpoint_key = ANY(ARRAY[k.key]) AND `+index.Condition+`
		AND `+column+` >= $2 AND `+column+` < $3 ORDER BY x.endpoint_key DESC, `+column+` DESC LIMIT $4) found
		ORDER BY 1 DESC LIMIT $4`), endpoints, keys.Low, keys.High, n)
}

// Payloads reads the sizes first, so that the server sends no more than is needed.
func (t *historyTx) Payloads(events []int64, maxBytes int) (map[int64][]byte, error) {
	var key int64
	var size int
	sizes := make(map[int64]int, len(events))
	l := admin.Lookup{Table: "events", Events: events, Columns: `e.key, ` + eventDataSize}
	if err := t.QueryByEvent(l, []any{&key, &size}, func() { sizes[key] = size }); err != nil {
		return nil, err
	}
	n := 0
	for ; n < len(events) && maxBytes > 0; n++ {
		maxBytes -= sizes[events[n]]
	}
	var e surehook.Event
	out := make(map[int64][]byte, n)
	l.Events = events[:n]
	l.Columns = `e.key, ` + eventData
	err := t.QueryByEvent(l, append([]any{&key}, dataTargets(&e)...), func() {
		out[key] = e.Data
		e = surehook.Event{}
	})
	return out, err
}
