package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// An incarnation is a period in which the database only moves forward. A failover or a
// restore can lose committed transactions, and counters and sequences then repeat their
// values. Nothing in the data proves that no transaction was lost, so every restart of
// the server starts a new incarnation. ADR 0031 describes the design.
type incarnation struct {
	id         int64 // see incarnationID
	generation int64 // see storage.Lease; 0 until the node has joined

	// Both include the fence.
	beginWrite    string
	terseSettings string // terseLimits and byIndex

	sameStore string // see identify; it follows the statements that begin a read

	joinedAt   int64 // by the database's clock
	firstEpoch int64 // of this node; its earlier epochs have lower numbers; 0 if it had none
	// inherited maps the deliveries that the database listed as this node's when it joined
	// to the versions of their endpoints.
	inherited map[deliveryKey]int64
}

type deliveryKey struct{ event, endpoint, id int64 }

const (
	// incarnationID changes with the server process, and with the file of a table, which a
	// logical restore replaces. Reading the table also waits for a restore that has locked it.
	incarnationID = `(SELECT hashtextextended(extract(epoch FROM pg_postmaster_start_time()) || pg_relation_filepath(tableoid), 0)
		FROM surehook.counters LIMIT 1)`

	// fence fails a transaction in another incarnation. Plain SQL cannot raise an error, so it
	// reads a setting that does not exist. A standby is left to refuse the write itself.
	fence        = `, CASE WHEN ` + incarnationID + ` IS DISTINCT FROM %d AND NOT pg_is_in_recovery() THEN current_setting('` + fenceSetting + `') END`
	fenceSetting = "surehook_database_was_restarted_or_restored"

	// schemaComplete relies on pg_restore creating triggers after the data and the indexes.
	schemaComplete = `EXISTS (SELECT FROM pg_catalog.pg_trigger WHERE tgrelid = 'surehook.nodes'::regclass AND tgname = 'check_node_format')`
)

var errRestoring = unavailable("the database's schema is incomplete; a restore may be in progress", nil)

// unfenced is the incarnation of a store that has not joined, and of the transaction that joins.
var unfenced = &incarnation{beginWrite: beginWrite, terseSettings: terseLimits + `, ` + indexSettings}

// fenced reports whether a transaction failed because the incarnation has ended.
func fenced(err error) bool { return failedOn(err, fenceSetting) }

// failedOn reports whether a statement failed because it read a setting that does not exist.
func failedOn(err error, setting string) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && strings.Contains(e.Message, setting)
}

// accepts reports whether an outcome belongs to a delivery of this incarnation. An outcome
// from before it counts only if the database still had the claim and the endpoint's settings.
// Any other could describe lost rows, whose keys may have been reused.
func (in *incarnation) accepts(o *storage.Outcome) bool {
	d := &o.Delivery
	if d.Epoch == 0 || d.Epoch >= in.firstEpoch {
		return true
	}
	version, held := in.inherited[deliveryKey{d.EventKey, d.EndpointKey, d.ID}]
	return held && version == o.Version
}

// KeyByHash implements storage.Keys. During a restore, or in another store, a key can be missing,
// and a publisher that is told that its key is unknown would not retry.
func (s *Store) KeyByHash(ctx context.Context, hash []byte) (*storage.APIKey, error) {
	key, err := s.sharedMethods.KeyByHash(ctx, hash)
	if surehook.CodeOf(err) != surehook.NotFound {
		return key, err
	}
	complete, checkErr := find(ctx, s, "schema", pgx.RowTo[bool], `SELECT `+schemaComplete)
	switch {
	case checkErr != nil:
		return nil, checkErr
	case !complete:
		return nil, errRestoring
	}
	return nil, err
}

// rejoin follows a transaction that was fenced in the incarnation ended.
func (s *Store) rejoin(ctx context.Context, ended *incarnation) error {
	s.renewing.Lock()
	defer s.renewing.Unlock()
	if s.incarnation.Load() != ended {
		return nil // another caller has done it
	}
	return s.join(ctx)
}

// join takes a lease in the database's current incarnation, and drops everything that the
// store remembers of an earlier one. Callers hold renewing.
func (s *Store) join(ctx context.Context) error {
	previous := s.incarnation.Load()
	j := &joining{s: s, next: &incarnation{generation: previous.generation + 1}}
	err := j.commit(ctx)
	if errors.Is(err, errCopied) {
		if err := s.repairCopy(); err != nil {
			return wrap(err)
		}
		err = j.commit(ctx)
	}
	if err != nil {
		return wrap(err)
	}
	next := j.next
	check := fmt.Sprintf(s.q(fence), next.id)
	next.beginWrite = unfenced.beginWrite + check
	next.terseSettings = unfenced.terseSettings + check
	s.ids.forget()
	s.bounds.forget()
	s.days.forget()
	// The lease goes first: a transaction that passes the new fence must find the new epoch.
	s.registered = j.node
	s.lease.Store(&storage.Lease{Epoch: j.node.epoch, Until: j.sent.Add(s.opt.Lease), Length: s.opt.Lease,
		Nodes: []int64{j.node.epoch}, Generation: next.generation})
	s.incarnation.Store(next)
	if previous == unfenced {
		return nil
	}
	s.log.Warn("the database was restarted, restored or failed over, and may have lost recent changes; reloading from it",
		"epoch", j.node.epoch, "deliveries_still_claimed", len(next.inherited))
	s.reconnect()
	s.watch.tell(storage.Change{Config: true, Outbox: true, Rows: true, Erased: true})
	s.renewSoon()
	time.AfterFunc(outcomesFirst, func() { s.retire(next, j.retired) })
	return nil
}

// joining is the transaction of join.
type joining struct {
	s       *Store
	next    *incarnation
	node    registration
	retired []int64   // this node's earlier epochs that the database still has
	sent    time.Time // when the lease was requested
}

func (j *joining) commit(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), writeLimit)
	defer cancel()
	j.sent = time.Now()
	return j.s.retry(ctx, func() error {
		return j.s.transactionIn(ctx, unfenced, func(tx pgx.Tx) error { return j.run(ctx, tx) })
	})
}

func (j *joining) run(ctx context.Context, tx pgx.Tx) error {
	s := j.s
	var complete bool
	err := tx.QueryRow(ctx, s.q(`SELECT coalesce(`+incarnationID+`, 0), surehook.clock(), `+schemaComplete)).Scan(&j.next.id, &j.next.joinedAt, &complete)
	if err != nil {
		return err
	}
	if !complete {
		return errRestoring
	}
	if j.next.sameStore, err = s.identify(ctx, tx); err != nil {
		return err
	}
	if err := s.checkCopy(ctx, tx); err != nil {
		return err
	}
	if err := s.pauseIfRestored(ctx, tx); err != nil {
		return err
	}
	if s.registered.epoch == 0 {
		j.node, err = s.register(ctx, tx)
		return err
	}
	if err := j.inherit(ctx, tx); err != nil {
		return err
	}
	j.node, err = s.register(ctx, tx)
	j.next.firstEpoch = j.node.epoch
	return err
}

// inherit finds what the database still has of this node. An epoch's number may be
// another node's by now, so its start time must match too.
func (j *joining) inherit(ctx context.Context, tx pgx.Tx) error {
	s, old := j.s, j.s.registered
	// The sequence may have gone back, and the next epoch must be higher than the node's earlier ones.
	_, err := tx.Exec(ctx, s.q(`SELECT count(nextval('surehook.epochs')) FROM generate_series(nextval('surehook.epochs'), $1::bigint)`), old.epoch)
	if err != nil {
		return err
	}
	// If retire fails, the leases expire.
	j.retired, err = collect(ctx, tx, pgx.RowTo[int64], s.q(`UPDATE surehook.nodes SET delivers = false, expires_at = $4
		WHERE (epoch = $1 AND started_at = $2) OR (place = $3 AND place <> '') RETURNING epoch`),
		old.epoch, old.startedAt, s.place, j.next.joinedAt+shortLease.Milliseconds())
	if err != nil {
		return err
	}
	j.next.inherited = make(map[deliveryKey]int64)
	var key deliveryKey
	var version int64
	return s.adminTx(ctx, tx).Query(`SELECT p.event_key, p.endpoint_key, p.id, coalesce((SELECT version FROM surehook.endpoints WHERE key = p.endpoint_key), 0)
		FROM surehook.pending p WHERE p.owner = (SELECT epoch FROM surehook.nodes WHERE epoch = $1 AND started_at = $2)`,
		[]any{old.epoch, old.startedAt}, []any{&key.event, &key.endpoint, &key.id, &version}, func() {
			j.next.inherited[key] = version
		})
}

// retire ends the node's epochs from before an incarnation. It runs after a delay, so
// that the outcomes that waited for the database are recorded, and not sent again.
func (s *Store) retire(in *incarnation, epochs []int64) {
	ctx, cancel := context.WithTimeout(s.ctx, writeLimit)
	defer cancel()
	err := s.retry(ctx, func() error {
		return s.transactionIn(ctx, in, func(tx pgx.Tx) error { return s.free(ctx, tx, epochs, 0) })
	})
	if err == nil {
		s.watch.tell(storage.Change{Rows: true})
		s.calls.add(anyone) // another node may be the one that sends to the endpoint
		return
	}
	if s.ctx.Err() == nil {
		s.log.Warn("cannot release the deliveries of this node's previous lease; they wait until it expires", "error", wrap(err))
	}
}
