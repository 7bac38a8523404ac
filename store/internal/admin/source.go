package admin

import (
	"context"

	"github.com/surehook/surehook"
)

// source reads values of type T. Its methods take the SQL that follows the FROM clause.
type source[T any] struct {
	what    string // names a T in errors
	from    string // a table without its schema, and any joins
	columns func(*T) columns
	finish  func(Tx, *T)         // optional; completes a scanned value
	join    func(Tx, []*T) error // optional; completes all values with further queries
	// damaged is optional. If it is set, a column that cannot be decoded does not fail the query:
	// its field stays empty, and damaged makes the value safe to use and returns the row's ID.
	damaged func(v *T, column string) (id string)
	// checks needs damaged. It names the plain columns that are damaged if their check fails.
	checks map[string]check
}

// query runs a complete statement that returns the source's columns.
func (s source[T]) query(tx Tx, sql string, args ...any) ([]*T, error) {
	return s.scan(tx, func(dest []any, visit func()) error { return tx.Query(sql, args, dest, visit) })
}

// scan collects the rows of a query that returns the source's columns.
func (s source[T]) scan(tx Tx, query func(dest []any, visit func()) error) ([]*T, error) {
	var scanned T
	var dest []any
	var damaged []string
	all := s.columns(&scanned)
	for _, c := range all {
		if s.damaged != nil {
			c.field = tolerant(c.name, c.field, &damaged)
		}
		dest = append(dest, c.field)
	}
	blank, out := scanned, []*T{}
	err := query(dest, func() {
		damaged = append(damaged, s.failedChecks(tx, all)...)
		v := scanned
		if s.finish != nil {
			s.finish(tx, &v)
		}
		s.noteDamage(tx, &v, damaged)
		damaged = nil
		scanned = blank // asJSON would otherwise decode into the maps and slices of v
		out = append(out, &v)
	})
	if err == nil && s.join != nil {
		err = s.join(tx, out)
	}
	return out, err
}

func (s source[T]) names() string { return s.columns(new(T)).names() }

func (s source[T]) all(tx Tx, rest string, args ...any) ([]*T, error) {
	return s.query(tx, `SELECT `+s.names()+` FROM surehook.`+s.from+` `+rest, args...)
}

func (s source[T]) one(tx Tx, rest string, args ...any) (*T, error) {
	return s.first(s.all(tx, rest, args...))
}

// list is all in a snapshot of its own.
func (s source[T]) list(ctx context.Context, db DB, rest string, args ...any) ([]*T, error) {
	return readValue(ctx, db, func(tx Tx) ([]*T, error) { return s.all(tx, rest, args...) })
}

// listOnce is list in one round trip, for a small table.
func (s source[T]) listOnce(ctx context.Context, db DB, rest string, args ...any) (found []*T, err error) {
	err = db.ReadOnce(ctx, func(tx Tx) error {
		found, err = s.all(tx, rest, args...)
		return err
	})
	return found, err
}

// find is one in a snapshot of its own.
func (s source[T]) find(ctx context.Context, db DB, rest string, args ...any) (*T, error) {
	return s.first(s.list(ctx, db, rest, args...))
}

// page lists one page of the rows that match q, by descending key column.
func (s source[T]) page(ctx context.Context, db DB, q Query, key string, p surehook.Page) ([]*T, error) {
	q.Before(key, p.Cursor)
	rest := q.Where() + ` ORDER BY ` + key + ` DESC` + q.Limit(p)
	return s.list(ctx, db, rest, q.Args...)
}

func (s source[T]) first(rows []*T, err error) (*T, error) {
	if err != nil {
		return nil, err
	}
	if len(rows) == 0 {
		return nil, notFound(s.what)
	}
	return rows[0], nil
}

// lockOrCreate locks and returns the row with the given ID. If there is none, it
// inserts blank, so that the second of two concurrent creators sees the first's row.
func (s source[T]) lockOrCreate(tx Tx, id string, blank *T) (*T, error) {
	for {
		if _, err := s.columns(blank).insert(tx, s.from, `(id) DO NOTHING`); err != nil {
			return nil, err
		}
		if v, err := s.one(tx, `WHERE id = $1 FOR NO KEY UPDATE`, id); !isNotFound(err) {
			return v, err
		}
		// The row was deleted before it could be locked.
	}
}

// values dereferences the result of a listing.
func values[T any](rows []*T, err error) ([]T, error) {
	out := make([]T, len(rows))
	for i, v := range rows {
		out[i] = *v
	}
	return out, err
}
