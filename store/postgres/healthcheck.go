package postgres

import (
	"context"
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
	return s.checkNodeFormat(ctx)
}
