package sqlite

import (
	"context"
	"errors"
)

// Requests may hold at most cheapReaders and expensiveReaders connections, which leaves
// reservedReaders for publishing and delivery. Only those are opened at the start: each
// further connection costs memory, and a quiet node never needs it.
const (
	reservedReaders  = 2
	cheapReaders     = 3
	expensiveReaders = 3
	maxReaders       = reservedReaders + cheapReaders + expensiveReaders

	readerCacheKiB = 1 << 10
)

// openReservedReaders sets up the readers. After an error, the caller must call closeReaders.
func (s *Store) openReservedReaders() error {
	s.reads = make(chan *conn, maxReaders)
	s.unopened = make(chan struct{}, maxReaders)
	for range maxReaders {
		s.unopened <- struct{}{}
	}
	for range reservedReaders {
		c, err := s.openReader()
		if err != nil {
			return err
		}
		s.reads <- c
	}
	return nil
}

// openReader opens one more connection. It returns nil if the store has all that it may
// have, or is closed. It holds no lock, because SQLite may sleep until a commit has ended.
func (s *Store) openReader() (*conn, error) {
	select {
	case <-s.unopened:
	default:
		return nil, nil
	}
	c, err := open(s.path, true, readerCacheKiB, s.opt.Sync)
	if err != nil {
		s.unopened <- struct{}{}
		return nil, err
	}
	return c, nil
}

// takeReader returns a connection, which the caller must put back into s.reads.
func (s *Store) takeReader(ctx context.Context) (*conn, error) {
	select {
	case c := <-s.reads:
		return c, nil
	default:
	}
	if c := s.spareReader(); c != nil {
		return c, nil
	}
	select {
	case c := <-s.reads:
		return c, nil
	case <-s.closing:
		return nil, errClosed
	case <-ctx.Done():
		return nil, unavailable("the store is busy reading", ctx.Err())
	}
}

// spareReader is openReader for a running store, whose reads can also wait for a connection.
func (s *Store) spareReader() *conn {
	if s.files.db.moved() != nil {
		return nil // the path names another file, and the store is about to fail
	}
	c, err := s.openReader()
	if err != nil {
		s.log.Debug("cannot open another connection for reads", "error", err)
	}
	return c
}

// closeReaders waits for the running reads, which last at most readLimit.
func (s *Store) closeReaders() error {
	var err error
	for range maxReaders {
		select {
		case <-s.unopened:
		case c := <-s.reads:
			err = errors.Join(err, c.close())
		}
	}
	return err
}
