package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// PostgreSQL needs free space to free space, and does not tell a client how much is left.
// The reserve is two unlogged tables that occupy some of the volume until it fills up.
// ADR 0035 describes the design.
const (
	// workReserve is dropped when a write finds the disk full. Deliveries and erasure then have room.
	workReserve = "reserve_work"
	// crashReserve stays. If the write-ahead log fills the disk, the server panics, and cannot
	// start again without a new log segment. Crash recovery first empties all unlogged tables.
	crashReserve = "reserve_crash"

	// While an erasure runs with the smallest max_wal_size, the log can grow by three segments of 16 MiB.
	workReserveBytes = 64 << 20
	// Crash recovery needs one new segment.
	crashReserveBytes = 32 << 20
	// reserveHeadroom must be free besides a table. Otherwise one that was just dropped would fit again at once.
	reserveHeadroom = 16 << 20

	reserveCheck = 10 * time.Second
	reserveRetry = time.Hour // on a volume that has never had room for the reserve

	reserveLock   = dropLock + 1 // held while space is being filled or measured
	reserveNotice = "reserve"    // tells other nodes that workReserve was dropped

	// A refill that fails fills the disk for a moment, and the server panics if it needs a new log
	// segment just then. So a refill is postponed, a few times, while the current segment is nearly full.
	minSegmentRoom   = 2 << 20
	maxPostponements = 3

	checkpointWait = 5 * time.Second
	checkpointPoll = 20 * time.Millisecond

	diskFullState = "53100"
)

var (
	errReserveBusy  = errors.New("another session is filling the reserve or compacting")
	errReserveSpent = storage.DiskFull(surehook.Errorf(surehook.Unavailable,
		"the database's disk is full; free some space to publish again (pending deliveries continue)"))
)

// reserve keeps the tables filled, and refuses new events while they do not fit. A nil reserve does nothing.
type reserve struct {
	s    *Store
	wake chan struct{}

	// The reserve is spent while a shortage is newer than the last check that found it whole.
	shortages atomic.Int64
	resolved  atomic.Int64

	releasing sync.Mutex
	notBefore time.Time // of the next refill; used only by check
	postponed int       // refills in a row; used only by check
}

func newReserve(s *Store) *reserve {
	if !s.opt.Reserve {
		return nil
	}
	return &reserve{s: s, wake: make(chan struct{}, 1)}
}

func (r *reserve) spent() bool { return r.shortages.Load() > r.resolved.Load() }

// admit refuses new events, which would use up the space that was released.
func (r *reserve) admit() error {
	if r != nil && r.spent() {
		return errReserveSpent
	}
	return nil
}

// checkSoon follows each new connection, because the server may have crashed and emptied the tables.
func (r *reserve) checkSoon() {
	if r == nil {
		return
	}
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// releasedElsewhere follows a reserveNotice.
func (r *reserve) releasedElsewhere() {
	if r != nil {
		r.shortages.Add(1)
	}
}

func (r *reserve) start() {
	if r != nil {
		r.check(r.s.ctx)
		r.s.bg.Go(r.loop)
	}
}

func (r *reserve) loop() {
	tick := time.NewTicker(reserveCheck)
	defer tick.Stop()
	for {
		select {
		case <-r.s.ctx.Done():
			return
		case <-tick.C:
		case <-r.wake:
			if r.spent() {
				continue // a refill that fails fills the disk for a moment, so it waits for the tick
			}
		}
		r.check(r.s.ctx)
	}
}

// check refills the tables that are missing or empty.
func (r *reserve) check(ctx context.Context) {
	if time.Now().Before(r.notBefore) && !r.spent() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, writeLimit)
	defer cancel()
	shortages := r.shortages.Load()
	found, err := r.inspect(ctx)
	if err != nil {
		r.warn(err)
		return
	}
	missing := found.missing()
	if len(missing) > 0 && r.postpone(ctx) {
		return
	}
	hadReserve := found.recorded || found.crash != nil || r.spent()
	err = r.refill(ctx, missing, hadReserve)
	full := sqlState(err) == diskFullState
	switch {
	case err == nil:
		r.resolved.Store(shortages)
		r.s.jobs.reserve.Note(nil)
		if !found.recorded {
			r.warn(r.record(ctx))
		}
	case full && hadReserve:
		r.shortages.Add(1)
	case full:
		r.notBefore = time.Now().Add(reserveRetry)
		r.s.log.Warn("the database's disk has no room for a reserve; if it fills up, you will have to enlarge it")
	case errors.Is(err, errReserveBusy):
		if hadReserve && found.work == nil {
			r.shortages.Add(1) // it was released, perhaps before this node started
		}
	default:
		r.warn(err)
	}
}

// warn leaves out an outage, a restore and a shutdown, which the store's other work logs.
func (r *reserve) warn(err error) {
	switch {
	case err == nil, r.s.closed.Load(), errors.Is(err, pgx.ErrNoRows):
	case broken(err), pgconn.SafeToRetry(err), gone(err), sqlState(err) == readOnlyState, errors.Is(wrap(err), errOtherStore):
	default:
		r.s.jobs.reserve.Note(wrap(err))
		r.s.log.Warn("cannot reserve space on the database's disk; retrying", "error", wrap(err))
	}
}

// reserveState is the reserve as the database has it.
type reserveState struct {
	crash, work *int64 // sizes; nil if the table does not exist
	// recorded is set once the reserve has fitted, because a full disk could not record that
	// it was released. It tells a spent reserve from a volume that has never had room for one.
	recorded bool
}

func (r *reserve) inspect(ctx context.Context) (found reserveState, err error) {
	err = r.s.read(ctx, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, r.s.q(`SELECT pg_relation_size(to_regclass($1)), pg_relation_size(to_regclass($2)),
			EXISTS (SELECT FROM surehook.counters WHERE name = 'reserve') WHERE `+schemaComplete),
			r.table(crashReserve), r.table(workReserve)).Scan(&found.crash, &found.work, &found.recorded)
	})
	return found, err
}

// record stays out of the pool, where a refused write would cause a new connection, and so another check.
func (r *reserve) record(ctx context.Context) error {
	return withConnection(ctx, namedSession(r.s.connConfig(), "surehook reserve"), func(conn *pgx.Conn) error {
		return execBriefly(ctx, conn, r.s.q(`INSERT INTO surehook.counters (name, value) VALUES ('reserve', 1) ON CONFLICT DO NOTHING`))
	})
}

// missing lists the tables that are absent or empty.
func (f reserveState) missing() (tables []string) {
	if f.crash == nil || *f.crash == 0 {
		tables = append(tables, crashReserve)
	}
	if f.work == nil || *f.work == 0 {
		tables = append(tables, workReserve)
	}
	return tables
}

func (r *reserve) postpone(ctx context.Context) bool {
	if !r.spent() || r.postponed == maxPostponements || !r.segmentNearlyFull(ctx) {
		r.postponed = 0
		return false
	}
	r.postponed++
	return true
}

// segmentNearlyFull is false on a server that does not reveal its position in the log.
func (r *reserve) segmentNearlyFull(ctx context.Context) bool {
	var full bool
	_ = r.s.pool.QueryRow(ctx, `SELECT size - (pg_current_wal_insert_lsn() - '0/0') % size < $1::bigint
		FROM pg_size_bytes(current_setting('wal_segment_size')) size`, pgx.QueryExecModeExec, minSegmentRoom).Scan(&full)
	return full
}

// excludeRefills keeps any node from filling the disk while a transaction writes much log.
func (r *reserve) excludeRefills(ctx context.Context, tx pgx.Tx) error {
	if r == nil || !r.spent() {
		return nil
	}
	_, err := tx.Exec(ctx, `SELECT pg_advisory_xact_lock_shared($1)`, int64(reserveLock))
	return err
}

// refill fills tables in order. Unless keepPart is set, it fills all or none.
func (r *reserve) refill(ctx context.Context, tables []string, keepPart bool) error {
	if len(tables) == 0 {
		return nil
	}
	cfg := namedSession(r.s.connConfig(), "surehook reserve")
	return withLock(ctx, cfg, reserveLock, errReserveBusy, func() error {
		return withConnection(ctx, cfg, func(conn *pgx.Conn) error {
			if !keepPart {
				return r.fill(ctx, conn, tables...)
			}
			for _, name := range tables {
				if err := r.fill(ctx, conn, name); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

// fill creates tables anew in one transaction. A failure rolls back, which frees the space at once.
func (r *reserve) fill(ctx context.Context, conn *pgx.Conn, tables ...string) error {
	var sql strings.Builder
	for _, name := range tables {
		bytes := int64(workReserveBytes)
		if name == crashReserve {
			bytes = crashReserveBytes
		}
		fmt.Fprintf(&sql, `DROP TABLE IF EXISTS %s; %s; `, r.table(name), fillSQL(r.s.schema, name, bytes))
	}
	return execBriefly(ctx, conn, sql.String()+probeSQL(r.s.schema, reserveHeadroom))
}

// release drops a table of the reserve. Unlike TRUNCATE, DROP adds no catalog row, so it needs no new page.
// It uses the pool, because a full disk refuses new connections once the catalog's cache file must be rewritten.
func (r *reserve) release(ctx context.Context, name string) {
	if r == nil {
		return
	}
	r.releasing.Lock()
	defer r.releasing.Unlock()
	if name == workReserve && r.spent() {
		return // another write was first
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), readLimit)
	defer cancel()
	err := r.s.pool.AcquireFunc(ctx, func(conn *pgxpool.Conn) error {
		var found bool
		if err := conn.QueryRow(ctx, `SELECT to_regclass($1) IS NOT NULL`, pgx.QueryExecModeExec, r.table(name)).Scan(&found); err != nil {
			return err
		}
		if !found {
			return nil
		}
		r.shortages.Add(1)       // before a publisher can take the space
		defer r.shortages.Add(1) // and after any check that still saw the table
		return dropReserve(ctx, conn.Conn(), r.s.opt.Schema, name)
	})
	if err != nil {
		r.s.log.Warn("cannot release the reserved space on the database's disk", "error", wrap(err))
	}
}

// spend runs a write that frees space. It repeats the write after the store has released
// workReserve, and once more with the rest of the reserve.
func (r *reserve) spend(ctx context.Context, write func() error) error {
	if r == nil {
		return write()
	}
	if r.spent() {
		awaitCheckpoint(ctx, r.s.pool)
	}
	if err := write(); !storage.IsDiskFull(err) {
		return err
	}
	if err := write(); !storage.IsDiskFull(err) {
		return err
	}
	r.release(ctx, crashReserve)
	return write()
}

// checkpointBehind is true once the log since the last checkpoint spans more segments than
// max_wal_size holds. It counts whole segments, because only the end of one starts a checkpoint:
// a writer that waited any earlier would wait for nothing.
const checkpointBehind = `SELECT div(pg_current_wal_insert_lsn() - '0/0', segment) - div(redo_lsn - '0/0', segment)
	>= pg_size_bytes(current_setting('max_wal_size')) / segment
	FROM pg_control_checkpoint(), pg_size_bytes(current_setting('wal_segment_size')) segment`

// awaitCheckpoint keeps the log near max_wal_size. PostgreSQL exceeds
// that size without limit when a writer is faster than the checkpoint.
func awaitCheckpoint(ctx context.Context, db querier) {
	waiting, cancel := context.WithTimeout(ctx, checkpointWait) // not for the query: pgx would close the connection
	defer cancel()
	for open := true; open; open = sleep(waiting, checkpointPoll) {
		var behind bool
		_ = db.QueryRow(ctx, checkpointBehind, pgx.QueryExecModeExec).Scan(&behind)
		if !behind { // or the role may not ask
			return
		}
	}
}

func (r *reserve) table(name string) string { return r.s.schema + "." + name }

// dropReserve drops a table of the reserve, and tells all nodes.
func dropReserve(ctx context.Context, conn *pgx.Conn, schema, name string) error {
	return execBriefly(ctx, conn, fmt.Sprintf(`DROP TABLE IF EXISTS %s; NOTIFY %s, '%s'`,
		pgx.Identifier{schema, name}.Sanitize(), pgx.Identifier{schema}.Sanitize(), reserveNotice))
}

// fillSQL creates a table of a size without writing to the log. The low fill factor puts
// each row on a page of its own, which keeps a dump of the table small.
func fillSQL(schema, name string, bytes int64) string {
	return inSchema(setSchemaRole, schema) + fmt.Sprintf(`; CREATE UNLOGGED TABLE %s.%s WITH (fillfactor = 10, autovacuum_enabled = false) AS
		SELECT repeat('0', 450)::varchar(450) AS filler FROM generate_series(1, %d / current_setting('block_size')::bigint)`, schema, name, bytes)
}

// probeSQL fails with diskFullState unless the disk has some bytes free. It needs reserveLock.
func probeSQL(schema string, bytes int64) string {
	const name = "reserve_probe"
	return fillSQL(schema, name, bytes) + `; DROP TABLE ` + schema + "." + name
}

// execBriefly runs statements in a transaction that does not wait long for a lock, such as a backup's.
func execBriefly(ctx context.Context, conn *pgx.Conn, sql string) error {
	_, err := conn.Exec(ctx, beginMaintenance+`; SET LOCAL lock_timeout = '2s'; `+sql+`; COMMIT`)
	if err != nil {
		_, _ = conn.Exec(ctx, `ROLLBACK`) // the first error says more
	}
	return err
}
