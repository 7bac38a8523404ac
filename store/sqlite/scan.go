package sqlite

import (
	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/row"
)

// eventColumns are an event without its bytes, in the order of scanEvent.
const (
	eventColumns     = `e.key, e.tenant, e.id, e.type, e.identity, e.owner, e.sequence, e.subjects, e.occurred_at, e.created_at, e.trace, e.about, e.partner, e.alias, e.api_version, e.data IS NULL, e.message, e.deliver_at, e.canceled_at, e.headers, e.webhook_ids`
	eventColumnCount = 21
)

func scanEvent(st *sqlite3.Stmt, i int) *surehook.Event {
	e := &surehook.Event{
		Key: st.ColumnInt64(i), Tenant: st.ColumnText(i + 1), ID: st.ColumnText(i + 2), Type: st.ColumnText(i + 3),
		Identity: st.ColumnText(i + 4), Owner: st.ColumnText(i + 5), Sequence: st.ColumnInt64(i + 6),
		OccurredAt: at(st.ColumnInt64(i + 8)), CreatedAt: at(st.ColumnInt64(i + 9)), Trace: st.ColumnText(i + 10),
		About: st.ColumnText(i + 11), Partner: st.ColumnText(i + 12), Alias: st.ColumnText(i + 13), APIVersion: st.ColumnText(i + 14),
		Erased: st.ColumnBool(i + 15), DeliverAt: at(st.ColumnInt64(i + 17)), CanceledAt: at(st.ColumnInt64(i + 18)),
		WebhookIDs: row.ParseWebhookIDs(st.ColumnText(i + 20)),
	}
	row.DecodeSubjects(e, st.ColumnRawText(i+7))
	row.DecodeMessage(e, st.ColumnText(i+16))
	row.DecodeHeaders(e, st.ColumnRawText(i+19))
	return e
}

// scanEventData reads eventColumns from column i on and, after them, eventData.
func scanEventData(st *sqlite3.Stmt, i int) *surehook.Event {
	e := scanEvent(st, i)
	originalSize := st.ColumnInt(i + eventColumnCount)
	row.DecodeData(e, st.ColumnRawBlob(i+eventColumnCount+1), originalSize)
	return e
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
