package sqlite

import (
	"context"
	"os"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
)

// Counts implements storage.Runtime.
func (s *Store) Counts(ctx context.Context) (storage.Counts, error) {
	out := storage.Counts{Leases: 1}
	err := s.read(ctx, func(c *conn) error {
		err := s.adminTx(c).Query(`SELECT count(*) FROM surehook.endpoints e WHERE `+admin.FailingSQL, nil, []any{&out.Failing}, func() {})
		if err != nil {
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
