package sqlite

import (
	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

var countedAsSQL = `SELECT ` + row.CountedAsSQL(`(SELECT status, flags, code, number FROM attempts WHERE event_key = ?1 AND endpoint_key = ?2) a`,
	`cancellations WHERE event_key = ?1 AND endpoint_key = ?2`)

// countedAs returns what a delivery counts as so far.
func countedAs(c *conn, event, endpoint int64) (ending storage.Ending, err error) {
	_, err = c.one(countedAsSQL, []any{event, endpoint}, func(st *sqlite3.Stmt) error {
		ending = row.ParseCountedAs(st.ColumnText(0))
		return nil
	})
	return ending, err
}

// CountedAs implements admin.Tx.
func (t *adminTx) CountedAs(deliveries []storage.DeliveryKey) (endings []storage.Ending, err error) {
	endings = make([]storage.Ending, len(deliveries))
	for i, d := range deliveries {
		if endings[i], err = countedAs(t.c, d.Event, d.Endpoint); err != nil {
			return nil, err
		}
	}
	return endings, nil
}

// NoteEnds implements admin.Tx.
func (t *adminTx) NoteEnds(changes []storage.EndChange) { t.c.ends = append(t.c.ends, changes...) }
