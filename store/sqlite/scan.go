package sqlite

import (
	"cmp"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/row"
)

// eventColumns are an event without its bytes, in the order of scanEvent.
const (
	eventColumns     = `e.key, e.tenant, e.id, e.type, e.identity, e.owner, e.sequence, e.subjects, e.occurred_at, e.created_at, e.trace, e.about, e.partner, e.alias, e.api_version, e.data IS NULL, e.message, e.deliver_at, e.canceled_at, e.headers`
	eventColumnCount = 20
)

func scanEvent(st *sqlite3.Stmt, i int) (*surehook.Event, error) {
	subjects, err := unlist(st.ColumnRawText(i + 7))
	message, messageErr := row.ParseMessage(st.ColumnText(i + 16))
	headers, traceState, headersErr := row.ParseEventHeaders(st.ColumnRawText(i + 19))
	return &surehook.Event{
		Key: st.ColumnInt64(i), Tenant: st.ColumnText(i + 1), ID: st.ColumnText(i + 2), Type: st.ColumnText(i + 3),
		Identity: st.ColumnText(i + 4), Owner: st.ColumnText(i + 5), Sequence: st.ColumnInt64(i + 6), Subjects: subjects,
		OccurredAt: at(st.ColumnInt64(i + 8)), CreatedAt: at(st.ColumnInt64(i + 9)), Trace: st.ColumnText(i + 10),
		About: st.ColumnText(i + 11), Partner: st.ColumnText(i + 12), Alias: st.ColumnText(i + 13), APIVersion: st.ColumnText(i + 14),
		Erased: st.ColumnBool(i + 15), Message: message, DeliverAt: at(st.ColumnInt64(i + 17)), CanceledAt: at(st.ColumnInt64(i + 18)),
		Headers: headers, TraceState: traceState,
	}, cmp.Or(err, messageErr, headersErr)
}

// bumpConfig marks an endpoint as changed, in the transaction that changes it.
// The writer is one, so the counter can be taken into use before the commit; a
// rollback takes it back.
func (s *Store) bumpConfig(c *conn, endpoint int64) error {
	if _, err := c.exec(`UPDATE counters SET value = value + 1 WHERE name = 'config'`); err != nil {
		return err
	}
	v, err := c.int64(`SELECT value FROM counters WHERE name = 'config'`)
	if err != nil {
		return err
	}
	if _, err := c.exec(`UPDATE endpoints SET changed = ? WHERE key = ?`, v, endpoint); err != nil {
		return err
	}
	s.config.Store(v)
	return nil
}
