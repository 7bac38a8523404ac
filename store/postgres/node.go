package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/core/storage"
)

const (
	renewRetry = time.Second
	// outcomesFirst is what outcomes that wait for a database that was gone get to be
	// written, before their rows come free and are sent again.
	outcomesFirst = 1500 * time.Millisecond
)

// renewEvery is the time between two renewals of the lease: several may fail.
func (s *Store) renewEvery() time.Duration { return s.opt.Lease / 9 }

// leased is the lease as it stands after a word to the database at that time.
func (s *Store) leased(epoch int64, sent time.Time, m members) {
	s.abstaining.Store(&m.abstaining)
	s.lease.Store(&storage.Lease{Epoch: epoch, Until: sent.Add(s.opt.Lease), Length: s.opt.Lease, Nodes: m.nodes, Silent: m.silent,
		Shared: m.shared, Generation: s.incarnation.Load().generation})
}

// Lease implements storage.Queue.
func (s *Store) Lease() storage.Lease { return *s.lease.Load() }

// registration identifies a row of nodes.
type registration struct{ epoch, startedAt int64 }

// register adds a row to nodes for a new epoch.
func (s *Store) register(ctx context.Context, tx pgx.Tx) (node registration, err error) {
	if err := s.announceNodes(ctx, tx); err != nil {
		return node, err
	}
	err = tx.QueryRow(ctx, s.q(`INSERT INTO surehook.nodes (epoch, name, delivers, started_at, expires_at, place, format)
		SELECT nextval('surehook.epochs'), $1, $2, ms, ms + $3, $4, $5 FROM surehook.clock() ms RETURNING epoch, started_at`),
		s.opt.Name, !s.opt.APIOnly, s.opt.Lease.Milliseconds(), s.place, nodeFormat).Scan(&node.epoch, &node.startedAt)
	return node, err
}

func (s *Store) firstLease(ctx context.Context) error {
	s.renewing.Lock()
	defer s.renewing.Unlock()
	if err := s.join(ctx); err != nil {
		return err
	}
	return s.renew(ctx)
}

// changeLease is change for callers that hold renewing. It does not run f again in a
// new incarnation, where f's epoch may be another node's.
func (s *Store) changeLease(ctx context.Context, limit time.Duration, f func(ctx context.Context, tx pgx.Tx) error) error {
	if s.closed.Load() {
		return errClosed
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()
	return wrap(s.retry(ctx, func() error {
		return s.transaction(ctx, func(tx pgx.Tx) error { return f(ctx, tx) })
	}))
}

// newEpoch gives up the epoch old and takes a lease on a new one. Rows
// that old held are free then, also those of a transaction whose end nobody
// knows: it locked old's row in nodes, so deleting that row waits for its end.
func (s *Store) newEpoch(ctx context.Context, old int64) error {
	sent := time.Now()
	var node registration
	err := s.changeLease(ctx, writeLimit, func(ctx context.Context, tx pgx.Tx) (err error) {
		if err := s.free(ctx, tx, []int64{old}, 0); err != nil {
			return err
		}
		node, err = s.register(ctx, tx)
		return err
	})
	if fenced(err) {
		return s.join(ctx)
	}
	if err != nil {
		return err
	}
	s.registered = node
	s.leased(node.epoch, sent, members{nodes: []int64{node.epoch}})
	return s.renew(ctx)
}

// renewSoon wakes renewLoop.
func (s *Store) renewSoon() {
	select {
	case s.nodesChanged <- struct{}{}:
	default:
	}
}

// announceNodes has all nodes read the list of nodes again when the transaction commits.
func (s *Store) announceNodes(ctx context.Context, tx pgx.Tx) error {
	_, err := tx.Exec(ctx, `SELECT pg_notify($1, 'nodes')`, s.opt.Schema)
	return err
}

func (s *Store) endEpoch(ctx context.Context) error {
	return wrap(s.again(ctx, func() error {
		return s.transaction(ctx, func(tx pgx.Tx) error { return s.free(ctx, tx, []int64{s.Lease().Epoch}, 1) })
	}))
}

// doubt follows a transaction whose end nobody knows: the epoch is given up, and
// with it whatever the transaction may have brought.
func (s *Store) doubt(epoch int64) {
	if s.doubted.Swap(epoch) == epoch {
		return // it is being seen to
	}
	s.bg.Go(func() {
		for s.ctx.Err() == nil {
			s.renewing.Lock()
			var err error
			if s.Lease().Epoch == epoch {
				err = s.newEpoch(s.ctx, epoch)
			}
			s.renewing.Unlock()
			if err == nil {
				s.watch.tell(storage.Change{Rows: true})
				s.calls.add(anyone) // an endpoint may be another node's
				return
			}
			s.log.Warn("cannot acquire a new lease; retrying", "error", err)
			for s.pause(renewRetry/4) && s.pool.Ping(s.ctx) != nil { //nolint:revive // until it is back
			}
			s.pause(outcomesFirst)
		}
	})
}

// pause waits, and tells whether the store is still open then.
func (s *Store) pause(d time.Duration) bool { return sleep(s.ctx, d) }

func (s *Store) renewLoop() {
	for wait := s.renewEvery(); ; {
		select {
		case <-s.ctx.Done():
			return
		case <-time.After(wait):
		case <-s.nodesChanged:
		}
		s.renewing.Lock()
		err := s.renew(s.ctx)
		s.renewing.Unlock()
		if err == nil {
			err = s.reap(s.ctx)
		}
		if sqlState(err) == lockNotAvailable {
			s.locks.noteWait()
			s.locks.leaseLocked.Store(true)
		}
		s.jobs.leases.Note(err)
		wait = s.renewEvery()
		if err != nil && s.ctx.Err() == nil {
			s.log.Warn("cannot renew the node's lease; retrying", "error", err)
			wait = renewRetry
		}
	}
}

// renew prolongs the lease from the time of asking, and learns who else is
// there. A lease that is gone (the node was asleep, or cut off) is not taken up
// again: its rows are others' by now.
func (s *Store) renew(ctx context.Context) error {
	old, sent := s.Lease(), time.Now()
	var alive bool
	var found members
	delays := s.flusher.wanted(old.Shared)
	err := s.changeLease(ctx, min(writeLimit, s.opt.Lease/3), func(ctx context.Context, tx pgx.Tx) error {
		tag, err := tx.Exec(ctx, s.q(`UPDATE surehook.nodes SET expires_at = ms + $2, silent_at = ms + $3, abstains = $4, delays = $5 FROM surehook.clock() ms WHERE epoch = $1`),
			old.Epoch, s.opt.Lease.Milliseconds(), s.nextSilence().Milliseconds(), s.abstains.Load(), delays)
		if err != nil {
			return err
		}
		alive = tag.RowsAffected() == 1
		if !alive {
			return nil // readMembers would announce that this node is back
		}
		if err := s.measureClockOffset(ctx, tx); err != nil {
			return err
		}
		found, err = s.readMembers(ctx, tx, old)
		return err
	})
	switch {
	case fenced(err):
		return s.join(ctx)
	case err != nil:
		return err
	case !alive:
		s.log.Warn("the node's lease expired; its deliveries were released to other nodes", "epoch", old.Epoch)
		return s.newEpoch(ctx, old.Epoch) // whoever ended it may have freed nothing
	}
	s.leased(old.Epoch, sent, found)
	s.flusher.renewed(old.Epoch, delays)
	if !found.equal(old) {
		s.watch.tell(storage.Change{Rows: true}) // endpoints may have got another home
	}
	return nil
}

// Alone refuses when another node runs on the schema, or may.
func (s *Store) Alone(ctx context.Context) error {
	var others int
	if err := s.pool.QueryRow(ctx, s.q(`SELECT count(*) FROM surehook.nodes WHERE epoch <> $1 AND expires_at > (SELECT surehook.clock())`),
		s.Lease().Epoch).Scan(&others); err != nil {
		return wrap(err)
	}
	if others > 0 {
		return conflict("a surehook server has a lease on this database; stop every node and wait for the leases to expire, or see --online in surehook secrets rotate-master --help")
	}
	return nil
}

// leaseAhead is how much longer than any lease one may still run: past it, it was
// written while the database's clock was ahead, and would hold for as long.
const leaseAhead = 10 * time.Minute

// leaseExpired is true for a row of nodes whose lease has run out. $1 is longestLease.
const leaseExpired = `(expires_at <= (SELECT surehook.clock()) OR expires_at > (SELECT surehook.clock()) + $1)`

func (s *Store) longestLease() int64 { return max(2*s.opt.Lease, leaseAhead).Milliseconds() }

// lockExpiredLeases returns the epochs whose lease has run out, except for those that another transaction has locked.
func (s *Store) lockExpiredLeases(ctx context.Context, tx pgx.Tx) (epochs []int64, err error) {
	var expired int
	err = tx.QueryRow(ctx, s.q(`SELECT (SELECT count(*) FROM surehook.nodes WHERE `+leaseExpired+`),
		ARRAY(SELECT epoch FROM surehook.nodes WHERE `+leaseExpired+` ORDER BY epoch FOR UPDATE SKIP LOCKED)`), s.longestLease()).Scan(&expired, &epochs)
	s.locks.leaseLocked.Store(expired > len(epochs))
	return epochs, err
}

// reap ends epochs whose lease has run out. It leaves a locked one to unlockExpiredLeases.
func (s *Store) reap(ctx context.Context) error {
	freed := false
	err := s.change(ctx, func(ctx context.Context, tx pgx.Tx) error {
		dead, err := s.lockExpiredLeases(ctx, tx)
		if err != nil || len(dead) == 0 {
			return err
		}
		freed = true
		s.log.Warn("node leases expired; releasing their deliveries", "epochs", dead)
		return s.free(ctx, tx, dead, 1)
	})
	if err == nil && freed {
		s.watch.tell(storage.Change{Rows: true})
		s.calls.add(anyone) // an endpoint may be another node's
	}
	return err
}
