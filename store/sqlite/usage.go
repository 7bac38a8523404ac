package sqlite

import (
	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

var usageSQL = admin.UsageSQL{
	AddRows: addUsage,
	// A tenant's event with an ID is in one of two indexes.
	StoredIDs: `SELECT id FROM events WHERE id = ANY($2::text[]) AND +tenant = $1 AND alias = ''
		UNION ALL SELECT id FROM events INDEXED BY events_alias WHERE id = ANY($2::text[]) AND tenant = $1 AND alias <> ''`,
}

var addUsageRow = dialect.Replace(admin.UsageInsert + `VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, 1)` + admin.UsageConflict(`excluded.delays`))

func addUsage(tx admin.Tx, rows []storage.UsageRow) error {
	c := tx.(*adminTx).c
	for _, r := range rows {
		delays, err := mergedDelays(c, &r)
		if err != nil {
			return err
		}
		if _, err := c.exec(addUsageRow, int64(r.Day), r.Tenant, r.Partner, r.Events, r.Bytes, r.Deliveries, r.Attempts,
			r.Report.Succeeded, r.Report.FirstAttempt, r.Report.Failed, r.Report.Expired, r.Report.Canceled, delays); err != nil {
			return err
		}
	}
	return nil
}

// mergedDelays adds a row's histogram to the stored one. It returns row.NoDelays if there is nothing to add.
func mergedDelays(c *conn, r *storage.UsageRow) (string, error) {
	if len(r.Report.Delays) == 0 {
		return row.NoDelays, nil
	}
	var merged storage.Histogram
	_, err := c.one(`SELECT delays FROM usage_days WHERE day = ? AND tenant = ? AND partner = ?`, []any{int64(r.Day), r.Tenant, r.Partner},
		func(st *sqlite3.Stmt) error {
			merged = row.ParseHistogram(st.ColumnText(0))
			return nil
		})
	merged.Merge(r.Report.Delays)
	return row.Histogram(merged), err
}
