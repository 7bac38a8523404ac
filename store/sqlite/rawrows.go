package sqlite

import (
	"errors"
	"fmt"
	"strings"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook/internal/move"
	"github.com/surehook/surehook/store/internal/admin"
)

// storeIdentity is the time at which the store was created, which every backup keeps.
const storeIdentity = `SELECT CAST(min(tstamp) AS TEXT) FROM goose_db_version`

// messageKeysOf has the message keys of the events $1, including the request keys that are not indexed yet.
const messageKeysOf = `(SELECT id, key FROM request_key_log WHERE key = ANY($1::bigint[])
	UNION SELECT k.id, k.key FROM events e CROSS JOIN message_keys k
		ON k.id IN (e.request_key, e.tenant || ' ' || CASE WHEN json_valid(e.message) THEN e.message ->> 'uid' END) AND k.key = e.key
		WHERE e.key = ANY($1::bigint[]))`

// ReadRows implements admin.Tx.
func (t *adminTx) ReadRows(table, condition string, args ...any) (admin.Rows, error) {
	out := admin.Rows{Table: table}
	sql, args := t.translate(`SELECT * FROM `+table+` WHERE `+condition, args)
	err := t.c.each(sql, args, func(st *sqlite3.Stmt) error {
		row := make(move.Row, st.ColumnCount())
		for i := range row {
			if len(out.Columns) == i {
				out.Columns = append(out.Columns, st.ColumnName(i))
			}
			switch st.ColumnType(i) {
			case sqlite3.NULL:
			case sqlite3.INTEGER:
				row[i] = st.ColumnInt64(i)
			case sqlite3.BLOB:
				row[i] = st.ColumnBlob(i, []byte{})
			default:
				row[i] = st.ColumnText(i)
			}
		}
		out.Values = append(out.Values, row)
		return nil
	})
	return out, err
}

// ReadEvents implements admin.Tx.
func (t *adminTx) ReadEvents(keys []int64) ([]admin.Rows, error) {
	events, err := t.ReadRows("events", `key = ANY($1::bigint[])`, keys)
	if err != nil {
		return nil, err
	}
	messageKeys, err := t.ReadRows(messageKeysOf, `id IS NOT NULL`, keys)
	messageKeys.Table = "message_keys"
	return []admin.Rows{events, messageKeys}, err
}

// InsertRows implements admin.Tx.
func (t *adminTx) InsertRows(rows admin.Rows) error {
	for _, row := range rows.Values {
		sql := `INSERT INTO ` + rows.Table + ` (` + strings.Join(rows.Columns, ", ") + `) VALUES (?` + strings.Repeat(", ?", len(row)-1) + `)`
		_, err := t.c.exec(sql, row...)
		if errors.Is(err, sqlite3.CONSTRAINT) {
			return fmt.Errorf("%w: %w", admin.ErrRowRefused, err)
		}
		if err != nil {
			return err
		}
		for i, column := range rows.Columns {
			if key, ok := row[i].(int64); ok && column == "key" {
				t.s.keys.skip(key)
			}
		}
	}
	return nil
}
