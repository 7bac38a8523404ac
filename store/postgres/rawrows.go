package postgres

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/store/internal/admin"
)

// Replaced is a store that a restore has replaced, opened only to be read. It is only for the server.
type Replaced struct{ *Store }

// OpenReplaced connects without joining the store or migrating it. Its schema may have been
// renamed, after which its functions and triggers would write to the restored one.
func OpenReplaced(ctx context.Context, dsn string, opt Options) (Replaced, error) {
	opt.NoMigration = true
	s, err := dial(ctx, dsn, opt)
	return Replaced{s}, err
}

// Close disconnects.
func (r Replaced) Close() error {
	r.disconnect()
	return nil
}

// ReadRows implements admin.Tx.
func (t *adminTx) ReadRows(table, condition string, args ...any) (admin.Rows, error) {
	out := admin.Rows{Table: table}
	args = slices.Concat([]any{pgx.QueryExecModeDescribeExec}, forDriver(args)) // a plan for these values leaves out other partitions
	rows, err := t.tx.Query(t.ctx, t.s.q(`SELECT * FROM surehook.`+table+` WHERE `+condition), args...)
	if err != nil {
		return out, err
	}
	defer rows.Close()
	for _, field := range rows.FieldDescriptions() {
		out.Columns = append(out.Columns, field.Name)
	}
	for rows.Next() {
		row, err := rows.Values()
		if err != nil {
			return out, err
		}
		out.Values = append(out.Values, row)
	}
	return out, rows.Err()
}

// ReadEvents implements admin.Tx.
func (t *adminTx) ReadEvents(keys []int64) ([]admin.Rows, error) {
	var tables []admin.Rows
	for _, part := range [][2]string{
		{"events", `key = ANY($1) AND key >= $2`},
		{"event_keys", `key = ANY($1) AND id = ANY(ARRAY(SELECT unnest(ARRAY[id, id || ' ' || tenant]) FROM surehook.events WHERE key = ANY($1) AND key >= $2))`},
		{"message_keys", messageKeysOf},
	} {
		rows, err := t.ReadRows(part[0], part[1], keys, slices.Min(keys))
		if err != nil {
			return nil, err
		}
		tables = append(tables, rows)
	}
	return tables, nil
}

// InsertRows implements admin.Tx.
func (t *adminTx) InsertRows(rows admin.Rows) error {
	if len(rows.Values) == 0 {
		return nil
	}
	if _, err := t.s.copyRows(t.ctx, t.tx, rows, nil); err != nil || rows.Table != "events" {
		return err
	}
	alias := slices.Index(rows.Columns, "alias")
	for _, row := range rows.Values {
		if row[alias] != "" {
			_, err := t.Exec(`UPDATE surehook.counters SET value = 1 WHERE name = 'aliases'`)
			return err
		}
	}
	return nil
}
