package sqlite

import (
	"context"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/row"
)

// sealExisting implements credential.Store.
func (s *Store) sealExisting(ctx context.Context) (int, error) {
	var changed []*surehook.Endpoint
	err := s.change(func(c *conn) error {
		changed = nil
		err := c.each(`SELECT key, id, url, deleted, headers FROM endpoints`, nil, func(st *sqlite3.Stmt) (err error) {
			stored := &surehook.Endpoint{Key: st.ColumnInt64(0), ID: st.ColumnText(1), URL: st.ColumnText(2), Deleted: st.ColumnBool(3)}
			if stored.Headers, err = row.ParseHeaders(st.ColumnRawText(4)); err != nil {
				return err
			}
			next, err := s.vault.Migrate(stored)
			if next != nil {
				changed = append(changed, next)
			}
			return err
		})
		if err != nil || len(changed) == 0 {
			return err
		}
		return replaceCredentials(c, changed)
	})
	if err != nil || len(changed) == 0 {
		return 0, err
	}
	return len(changed), s.Scrub(ctx)
}

func replaceCredentials(c *conn, endpoints []*surehook.Endpoint) error {
	for _, e := range endpoints {
		if _, err := c.exec(`UPDATE endpoints SET url = ?, headers = ? WHERE key = ?`, e.URL, row.Headers(e.Headers), e.Key); err != nil {
			return err
		}
	}
	// Page splits leave copies of rows in unused space, even with secure_delete.
	// Emptying the table zeroes all of its pages.
	return c.Exec(`CREATE TEMP TABLE sealed_endpoints AS SELECT * FROM endpoints; DELETE FROM endpoints;
		INSERT INTO endpoints SELECT * FROM sealed_endpoints; DROP TABLE sealed_endpoints`)
}
