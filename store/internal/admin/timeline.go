package admin

import (
	"time"

	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/store/internal/row"
)

// keySlack is how far the order of keys may deviate from the order of times. An attempt
// gets its key when it has ended, up to a lease after it started.
const keySlack = 2 * time.Minute

// timeline is the rows of a table that one index returns in key order.
type timeline struct {
	table, key, time string
	scope            Query
	short            bool // there are too few rows to bound their keys
}

// between selects the rows strictly between two times. A zero time is no bound.
func (t timeline) between(tx Tx, after, before time.Time) (Query, error) {
	q := t.scope.clone()
	for _, bound := range []struct {
		at         time.Time
		millis     int64
		slack      time.Duration
		comparison string
	}{{after, after.UnixMilli() + 1, -keySlack, ` >= ?`}, {before, row.CeilMillis(before), keySlack, ` < ?`}} {
		if bound.at.IsZero() {
			continue
		}
		q.Add(t.time+bound.comparison, bound.millis)
		if !t.short {
			key, err := t.keyAt(tx, bound.at.Add(bound.slack))
			if err != nil {
				return q, err
			}
			q.Add(t.key+bound.comparison, key)
		}
	}
	return q, nil
}

// keyAt finds, by bisection, the key that separates the rows created before a time from the rest.
func (t timeline) keyAt(tx Tx, at time.Time) (int64, error) {
	low, high := int64(0), int64(1<<62)
	for up := true; low < high; up = !up { // probing in both directions skips the gaps between keys
		q, mid, order := t.scope.clone(), low+(high-low)/2, ``
		from, to := mid, high
		if !up {
			from, to, order = low, mid+1, ` DESC`
		}
		q.Add(t.key+` >= ? AND `+t.key+` < ?`, from, to)
		key, created := int64(-1), time.Time{}
		err := tx.Query(`SELECT key, created_at FROM surehook.`+t.table+q.Where()+` ORDER BY key`+order+` LIMIT 1`, q.Args, []any{&key, &created}, func() {})
		switch found := key >= 0; {
		case err != nil:
			return 0, err
		case up && found && created.Before(at):
			low = key + 1
		case up:
			high = mid
		case found && !created.Before(at):
			high = key
		default:
			low = mid + 1
		}
	}
	return low, nil
}

// search reads one page of a timeline. filter adds the conditions that no index serves.
// Most pages fill up early, so it widens the scan in steps.
func search[T any](tx Tx, from source[T], t timeline, s messagelog.Search, filter func(*Query)) (page messagelog.Page[T], err error) {
	window, err := t.between(tx, s.After, s.Before)
	if err != nil {
		return page, err
	}
	for left, step := s.ScanLimit, 2*s.Limit; left > 0; left, step = left-step, 4*step {
		q := window.clone()
		order := q.beyond(t.key, s)
		probe := q.clone()
		sql := `SELECT key FROM surehook.` + t.table + probe.Where() + order + ` LIMIT 1 OFFSET ` + probe.Arg(min(step, left)-1)
		s.Cursor, err = scalar[int64](tx, from.what, sql, probe.Args...)
		switch {
		case isNotFound(err):
		case err != nil:
			return page, err
		case s.Ascending:
			q.Add(t.key+` <= ?`, s.Cursor)
		default:
			q.Add(t.key+` >= ?`, s.Cursor)
		}
		filter(&q)
		rest := q.Where() + order + ` LIMIT ` + q.Arg(s.Limit-len(page.Rows))
		rows, err := from.all(tx, rest, q.Args...)
		if page.Rows = append(page.Rows, rows...); err != nil || s.Cursor == 0 || len(page.Rows) == s.Limit {
			return page, err
		}
	}
	window.Add(t.key+` = ?`, s.Cursor)
	page.Resume, err = from.one(tx, window.Where(), window.Args...)
	return page, err
}
