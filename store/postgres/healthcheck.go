package postgres

import (
	"context"
)

// Health implements storage.Runtime by writing: a database that can be read but
// not written takes no events. A lock on its own row says nothing about that.
func (s *Store) Health(ctx context.Context) error {
	if s.closed.Load() {
		return errClosed
	}
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()
	if err := s.do(ctx, s.q(`UPDATE surehook.counters SET value = surehook.clock() WHERE name =
		(SELECT name FROM surehook.counters WHERE name = 'health' FOR UPDATE SKIP LOCKED)`)); err != nil {
		return wrap(err)
	}
	return s.checkNodeFormat(ctx)
}
