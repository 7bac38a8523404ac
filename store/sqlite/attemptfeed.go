package sqlite

import (
	"context"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook/store/internal/admin"
)

// AttemptHorizon excludes nothing, because the only writer gives attempts their keys.
func (adminDB) AttemptHorizon(context.Context) (int64, error) { return admin.AllKeys.High, nil }

func (historyTx) Partitions(part admin.KeyRange) []admin.KeyRange { return []admin.KeyRange{part} }

// LowestAttemptKeys reads each endpoint's entries up to its own nth.
func (t historyTx) LowestAttemptKeys(endpoints []int64, keys admin.KeyRange, n int, visit func(endpoint, key int64)) error {
	const entries = `attempts a INDEXED BY attempts_endpoint WHERE a.endpoint_key = k.value AND a.key >= ?2`
	const nth = `SELECT a.key FROM ` + entries + ` AND a.key < ?3 ORDER BY a.key LIMIT 1 OFFSET ?4 - 1`
	return t.c.each(`SELECT k.value, a.key FROM json_each(?1) k CROSS JOIN `+entries+` AND a.key <= ifnull((`+nth+`), ?3 - 1)`,
		[]any{endpoints, keys.Low, keys.High, n}, func(st *sqlite3.Stmt) error {
			visit(st.ColumnInt64(0), st.ColumnInt64(1))
			return nil
		})
}
