package postgres

import (
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/gofrs/flock"
	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/core/storage"
)

// takePlace makes the node's directory its own, until the process ends in
// whichever way. Then whoever was there before is gone for certain, and what it
// held needn't wait for its lease to run out. A place is named by what is written
// there and by the host: the same directory seen from two hosts is two places, since
// locks needn't reach from one to the other. Without a directory, or beside
// another node in it, the lease does.
func (s *Store) takePlace() error {
	if s.opt.Dir == "" {
		return nil
	}
	err := s.lockPlace()
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) {
		s.log.Warn("the data directory is not writable; after a crash, this node's deliveries wait until its lease expires", "error", err)
		return nil
	}
	return err
}

func (s *Store) lockPlace() error {
	if err := os.MkdirAll(s.opt.Dir, 0o700); err != nil {
		return err
	}
	lock := flock.New(filepath.Join(s.opt.Dir, "node.lock"))
	if free, err := lock.TryLock(); err != nil || !free {
		return err
	}
	file := filepath.Join(s.opt.Dir, "node.id")
	id, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(id) < 26 { // half written
		id = []byte(rand.Text())
		err = os.WriteFile(file, id, 0o600)
	}
	var host string
	if err == nil {
		host, err = os.Hostname()
	}
	if err != nil {
		return errors.Join(err, lock.Close())
	}
	s.lock, s.place = lock, host+" "+strings.TrimSpace(string(id))
	return nil
}

func (s *Store) leavePlace() {
	if s.lock != nil {
		_ = s.lock.Close() // the process' end does it too
	}
}

// succeed frees what processes held that were in this place before. A transaction
// of theirs that is still being ended is waited for, but not for long.
func (s *Store) succeed(ctx context.Context) error {
	if s.place == "" {
		return nil
	}
	freed := false
	err := s.change(noWait(ctx), func(ctx context.Context, tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `SET LOCAL lock_timeout = '3s'`); err != nil {
			return err
		}
		dead, err := collect(ctx, tx, pgx.RowTo[int64], s.q(`SELECT epoch FROM surehook.nodes WHERE place = $1 ORDER BY epoch FOR UPDATE`), s.place)
		if err != nil || len(dead) == 0 {
			return err
		}
		freed = true
		s.log.Info("taking over the deliveries of a crashed process that used this data directory", "epochs", dead)
		return s.free(ctx, tx, dead, 1)
	})
	if sqlState(err) == lockNotAvailable {
		s.log.Warn("the previous process's deliveries are still locked; they will be released when its lease expires", "error", err)
		return nil
	}
	if err == nil && freed {
		s.tookOver = true
		s.watch.tell(storage.Change{Rows: true})
		s.calls.add(anyone) // an endpoint may be another node's
	}
	return err
}
