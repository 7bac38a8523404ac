package sqlite

import (
	"context"
	"errors"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// historyTx implements admin.HistoryTx. A file has no partitions, so it reads any range at once.
type historyTx struct{ *adminTx }

func (d adminDB) ReadHistory(ctx context.Context, f func(admin.HistoryTx) error) error {
	return d.s.read(ctx, func(c *conn) error { return f(historyTx{d.s.adminTx(c)}) })
}

// Keys bounds the keys of any table by those of events, because one counter gives all keys.
func (t historyTx) Keys(since, until time.Time) (admin.KeyRange, error) {
	return t.s.keysOfTimes(t.c, since, until)
}

func (s *Store) keysOfTimes(c *conn, since, until time.Time) (keys admin.KeyRange, err error) {
	keys = admin.AllKeys
	ordered := timestamps{s}.lastOrdered()
	if !since.IsZero() {
		if keys.Low, err = keyAt(c, eventTimes, ordered, since); err != nil {
			return keys, err
		}
	}
	if until.IsZero() {
		return keys, nil
	}
	end, err := keyAt(c, eventTimes, ordered, until)
	if err != nil {
		return keys, err
	}
	// Other tables have rows between the last event of the range and the next event.
	keys.High, err = c.int64(`SELECT ifnull(min(key), ?2) FROM events WHERE key >= ?1 AND key <= ?3`, end, keys.High, ordered)
	return keys, err
}

// The rows that keyAt can bisect. ?1 is the scope.
const (
	eventTimes   = `events WHERE key <= ?1`
	attemptTimes = `attempts WHERE endpoint_key = ?1`
)

// keyAt returns the key that follows the last row created before t. It bisects in one statement.
func keyAt(c *conn, rows string, scope int64, t time.Time) (int64, error) {
	older := `(SELECT created_at < ?2 FROM ` + rows + ` AND key >= (low + high) / 2 ORDER BY key LIMIT 1)`
	return c.int64(`WITH RECURSIVE bounds(low, high) AS (
		SELECT 0, ifnull((SELECT max(key) FROM `+rows+`), 0) + 1
		UNION ALL SELECT iif(`+older+`, (low + high) / 2 + 1, low), iif(`+older+`, high, (low + high) / 2) FROM bounds WHERE low < high
	) SELECT max(low) FROM bounds`, scope, t)
}

func (*adminTx) EarliestAttempt(event int64) int64 { return event }

func (historyTx) Walk(keys admin.KeyRange, _ bool, f func(admin.KeyRange) (bool, error)) error {
	if keys.Low >= keys.High {
		return nil
	}
	_, err := f(keys)
	return err
}

func (t historyTx) QueryByEvent(l admin.Lookup, dest []any, visit func()) error {
	table, eventKey := l.From()
	q := l.Where.Clone()
	q.Add(eventKey + ` = k.value`)
	keys := `json_each(` + q.Arg(l.Events) + `) k`
	if l.Columns == "" {
		return t.Query(`SELECT k.value FROM `+keys+` WHERE (SELECT 1 FROM `+table+q.Where()+`)`, q.Args, dest, visit)
	}
	return t.Query(`SELECT `+l.Columns+` FROM `+keys+` CROSS JOIN `+table+q.Where(), q.Args, dest, visit)
}

func (t historyTx) QueryLatest(columns string, endpoints []int64, where admin.Query, dest []any, visit func()) error {
	where.Add(`a.endpoint_key = k.value`)
	sql := `SELECT ` + columns + ` FROM json_each(` + where.Arg(endpoints) + `) k CROSS JOIN attempts a
		WHERE a.endpoint_key = k.value AND a.key = (SELECT a.key FROM attempts a` + where.Where() + ` ORDER BY a.key DESC LIMIT 1)`
	return t.Query(sql, where.Args, dest, visit)
}

// NewestAttempts reads each endpoint's entries down to its own nth.
func (historyTx) NewestAttempts(q *admin.Query, endpoints []int64, keys admin.KeyRange, n int) string {
	low := q.Arg(keys.Low)
	entries := `attempts a INDEXED BY attempts_endpoint WHERE a.endpoint_key = k.value AND a.key < ` + q.Arg(keys.High)
	nth := `SELECT a.key FROM ` + entries + ` AND a.key >= ` + low + ` ORDER BY a.key DESC LIMIT 1 OFFSET ` + q.Arg(n-1)
	return `(SELECT a.endpoint_key, a.status, a.created_at FROM json_each(` + q.Arg(endpoints) + `) k CROSS JOIN ` + entries + `
		AND a.key >= ifnull((` + nth + `), ` + low + `) AND ` + row.CountedSQL(attemptCode) + `) a`
}

// Highest reads each endpoint's entries down to its own nth.
func (t historyTx) Highest(index admin.EndpointIndex, endpoints []int64, keys admin.KeyRange, n int) ([]int64, error) {
	column := `x.` + index.Column
	entries := index.Table + ` x INDEXED BY ` + index.Name + ` WHERE x.endpoint_key = k.value AND ` + index.Condition + ` AND ` + column + ` < ?3`
	nth := `SELECT ` + column + ` FROM ` + entries + ` AND ` + column + ` >= ?2 ORDER BY 1 DESC LIMIT 1 OFFSET ?4 - 1`
	return t.c.int64s(`SELECT DISTINCT `+column+` FROM json_each(?1) k CROSS JOIN `+entries+` AND `+column+` >= ifnull((`+nth+`), ?2)
		ORDER BY +`+column+` DESC LIMIT ?4`, endpoints, keys.Low, keys.High, n)
}

var errEnoughPayloads = errors.New("the payloads have reached their limit")

func (t historyTx) Payloads(events []int64, maxBytes int) (map[int64][]byte, error) {
	out := make(map[int64][]byte, len(events))
	err := t.c.each(`SELECT `+eventColumns+`, `+eventData+` FROM json_each(?) k CROSS JOIN events e ON e.key = k.value`, []any{events},
		func(st *sqlite3.Stmt) error {
			e := scanEventData(st, 0)
			out[e.Key] = e.Data
			if maxBytes -= len(e.Data); maxBytes <= 0 {
				return errEnoughPayloads
			}
			return nil
		})
	if errors.Is(err, errEnoughPayloads) {
		return out, nil
	}
	return out, err
}
