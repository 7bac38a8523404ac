package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// Health implements surehook.Store by writing: a database that can be read but
// not written takes no events.
func (s *Store) Health(ctx context.Context) error {
	if s.closed.Load() {
		return errClosed
	}
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()
	if err := s.do(ctx, s.q(`UPDATE surehook.counters SET value = surehook.clock() WHERE name = 'health'`)); err != nil {
		return wrap(err)
	}
	format, err := find(ctx, s, "data format", pgx.RowTo[int], `SELECT value FROM surehook.counters WHERE name = 'format'`)
	if err != nil {
		return err
	}
	if format > nodeFormat { // adopted while this node had no lease; it will never get another
		return unavailable("this release cannot read the data that newer nodes have written; upgrade this node", nil)
	}
	return nil
}
