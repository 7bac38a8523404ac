package sqlite

import (
	"context"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// DueEndpoints implements storage.Queue. It skips from each endpoint's first free row to the next endpoint's.
func (s *Store) DueEndpoints(ctx context.Context) ([]storage.EndpointDue, error) {
	var out []storage.EndpointDue
	last := int64(-1)
	for more := true; more; {
		err := s.read(ctx, func(c *conn) (err error) {
			for n := 0; more && n < row.DuePage; n++ {
				more, err = c.one(`SELECT endpoint_key, due FROM pending WHERE owner IS NULL AND endpoint_key > ? ORDER BY endpoint_key, due LIMIT 1`, []any{last},
					func(st *sqlite3.Stmt) error {
						last = st.ColumnInt64(0)
						if due := st.ColumnInt64(1); due < row.Parked {
							out = append(out, storage.EndpointDue{EndpointKey: last, Due: at(due)})
						}
						return nil
					})
				if err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}
