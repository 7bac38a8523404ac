package sqlite

import (
	"context"
	"os"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook/internal/core/storage"
)

// Counts implements storage.Runtime. The index endpoints_failing has no others.
func (s *Store) Counts(ctx context.Context) (storage.Counts, error) {
	out := storage.Counts{Leases: 1}
	err := s.read(ctx, func(c *conn) error {
		var err error
		if out.Failing, err = c.int64(`SELECT count(*) FROM endpoints WHERE consecutive_failures >= 10 AND enabled = 1 AND deleted = 0`); err != nil {
			return err
		}
		_, err = c.one(`SELECT occurred_at FROM outbox ORDER BY id LIMIT 1`, nil, func(st *sqlite3.Stmt) error {
			out.Undispatched = at(st.ColumnInt64(0))
			return nil
		})
		return err
	})
	return out, err
}

// Nodes implements storage.Runtime: a file is one process's.
func (s *Store) Nodes(context.Context) ([]storage.Node, error) {
	name, _ := os.Hostname() // "" is a name too
	return []storage.Node{{Epoch: s.epoch.Load(), Name: name, Delivers: true, StartedAt: s.opened}}, nil
}
