package sqlite

import (
	"context"
)

// Health implements storage.Runtime by writing: a file that can be read but not
// written takes no events.
func (s *Store) Health(ctx context.Context) error {
	if err := s.space.check(); err != nil {
		return err
	}
	j := &job{weight: 1, done: make(chan error, 1), run: func(c *conn) error {
		_, err := c.exec(`UPDATE counters SET value = ? WHERE name = 'health'`, s.now())
		return err
	}}
	select {
	case s.w.jobs <- j:
	case <-s.failed:
		return s.failure
	case <-s.w.gone:
		return errClosed
	case <-ctx.Done():
		return unavailable("the store is not responding", ctx.Err())
	}
	select {
	case err := <-j.done:
		return wrap(err)
	case <-ctx.Done():
		return unavailable("the store is not responding", ctx.Err())
	}
}
