package sqlite

import (
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
)

var usageSQL = admin.UsageSQL{
	AddRows: addUsage,
	// A tenant's event with an ID is in one of two indexes.
	StoredIDs: `SELECT id FROM events WHERE id = ANY($2::text[]) AND +tenant = $1 AND alias = ''
		UNION ALL SELECT id FROM events INDEXED BY events_alias WHERE id = ANY($2::text[]) AND tenant = $1 AND alias <> ''`,
}

var addUsageRow = dialect.Replace(admin.UsageInsert + `VALUES ($1, $2, $3, $4, $5, $6, $7)` + admin.UsageConflict)

func addUsage(tx admin.Tx, rows []storage.UsageRow) error {
	c := tx.(*adminTx).c
	for _, r := range rows {
		if _, err := c.exec(addUsageRow, int64(r.Day), r.Tenant, r.Partner, r.Events, r.Bytes, r.Deliveries, r.Attempts); err != nil {
			return err
		}
	}
	return nil
}
