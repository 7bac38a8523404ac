package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
)

const (
	// rowOverhead estimates a row's header and index entries, and an event's columns besides its data and headers.
	rowOverhead = 300
	// A table is rewritten if that frees minGainBytes, and 1/minGainFraction of its size.
	minGainBytes    = 1 << 20
	minGainFraction = 4
	// maxRewriteLog is the room left for a rewrite's log. The manual has the operator limit max_wal_size.
	maxRewriteLog = 48 << 20

	// A rewrite does not wait for its lock, because every other statement would wait behind it.
	rewriteTries = 100
	rewritePause = 20 * time.Millisecond
)

// Compacted is the result of Compact.
type Compacted struct {
	// Before and After are the size in bytes of the tables of events and deliveries.
	Before, After int64
	// Skipped lists the tables that keep free space, for lack of room or because they were locked.
	Skipped []string
}

// Compact returns the space of erased and deleted events to the file system. Nodes may keep
// running: each table is locked only while it is rewritten. It works on a disk that is
// nearly full, and is safe to interrupt. Of opt, it uses only Schema.
func Compact(ctx context.Context, dsn string, opt Options) (Compacted, error) {
	setDefaults(&opt)
	pool, err := poolConfig(dsn, opt)
	if err != nil {
		return Compacted{}, err
	}
	hosts, sockets := new(hostList), newSocketGroup()
	defer sockets.close()
	first, err := hosts.connect(ctx, pool.ConnConfig, sockets) // finds the primary among several hosts
	if err != nil {
		return Compacted{}, wrap(err)
	}
	_ = first.Close(ctx) // nothing was written
	cfg := namedSession(hosts.configure(pool.ConnConfig, sockets), "surehook compact")
	c := &compaction{schema: opt.Schema}
	run := func() error {
		return withConnection(ctx, cfg, func(conn *pgx.Conn) error {
			c.conn = conn
			return c.run(ctx)
		})
	}
	err = withLock(ctx, cfg, reserveLock, errReserveBusy, run)
	for try := 1; errors.Is(err, errReserveBusy); try++ { // a node holds the lock only briefly
		if try == rewriteTries || !sleep(ctx, 5*rewritePause) {
			return Compacted{}, conflict("another compaction is running")
		}
		err = withLock(ctx, cfg, reserveLock, errReserveBusy, run)
	}
	return c.result, wrap(err)
}

// compaction is one run of Compact. It holds reserveLock.
type compaction struct {
	conn   *pgx.Conn
	schema string
	result Compacted
}

// compactable is a table or a partition, with its indexes and TOAST data.
type compactable struct {
	name   string
	quoted string
	size   int64
	live   int64 // estimated size after a rewrite
}

func (t *compactable) holdsEvents() bool { return strings.HasPrefix(t.name, "events_") }

func (t *compactable) gain() int64 { return t.size - t.live }

func (t *compactable) worthRewriting() bool {
	return t.gain() >= max(minGainBytes, t.size/minGainFraction)
}

// unlessDropped ignores the error of a partition that retention has dropped meanwhile, which leaves nothing to do.
func (t *compactable) unlessDropped(err error) error {
	if !t.holdsEvents() && !strings.HasPrefix(t.name, "attempts_") {
		return err
	}
	if sqlState(err) != undefinedTable {
		return err
	}
	t.size = 0
	t.live = 0
	return nil
}

func (c *compaction) examine(ctx context.Context, t *compactable) error {
	if err := c.vacuum(ctx, t); err != nil {
		return err
	}
	return c.estimate(ctx, t)
}

func (c *compaction) run(ctx context.Context) error {
	tables, err := c.tables(ctx)
	if err != nil {
		return err
	}
	for _, t := range tables {
		c.result.Before += t.size
		if err := t.unlessDropped(c.examine(ctx, t)); err != nil {
			return err
		}
	}
	// Each rewrite makes room for a larger one.
	slices.SortFunc(tables, func(a, b *compactable) int { return cmp.Compare(a.live, b.live) })
	for _, t := range tables {
		if err := t.unlessDropped(c.shrink(ctx, t)); err != nil {
			return err
		}
		c.result.After += t.size
	}
	return nil
}

func (c *compaction) tables(ctx context.Context) ([]*compactable, error) {
	tables, err := collect(ctx, c.conn, func(r pgx.CollectableRow) (*compactable, error) {
		t := &compactable{}
		err := r.Scan(&t.name, &t.size)
		t.quoted = pgx.Identifier{c.schema, t.name}.Sanitize()
		return t, err
	}, `SELECT c.relname::text, coalesce(pg_total_relation_size(c.oid), 0) FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
		WHERE n.nspname = $1 AND c.relkind = 'r' AND c.relname ~ '^((events|attempts)_[0-9]{8}|pending|dead_letters|cancellations|event_keys|message_keys)$'`, c.schema)
	if err != nil {
		return nil, err
	}
	if len(tables) == 0 {
		return nil, surehook.Errorf(surehook.InvalidRequest, "there is no store in the schema %s", c.schema)
	}
	return tables, nil
}

// vacuum makes a table's dead space reusable, and cuts off the empty pages at its end.
func (c *compaction) vacuum(ctx context.Context, t *compactable) error {
	_, err := c.conn.Exec(ctx, `VACUUM `+t.quoted)
	if sqlState(err) == diskFullState { // its maps of pages may have to grow
		if err := dropReserve(ctx, c.conn, c.schema, workReserve); err != nil {
			return err
		}
		_, err = c.conn.Exec(ctx, `VACUUM `+t.quoted)
	}
	if err != nil {
		return err
	}
	return c.measure(ctx, t)
}

func (c *compaction) measure(ctx context.Context, t *compactable) error {
	return c.conn.QueryRow(ctx, `SELECT coalesce(pg_total_relation_size($1::text::regclass), 0)`, t.quoted).Scan(&t.size)
}

func (c *compaction) estimate(ctx context.Context, t *compactable) error {
	size := `pg_column_size(t.*)`
	if t.holdsEvents() {
		size = `coalesce(pg_column_size(t.data), 0) + pg_column_size(t.headers)` // the size of a whole row would read the TOAST data
	}
	return c.conn.QueryRow(ctx, fmt.Sprintf(`SELECT (coalesce(sum(%s), 0) + count(*) * %d)::bigint FROM %s t`,
		size, rowOverhead, t.quoted)).Scan(&t.live)
}

// shrink rewrites a table. If the copy does not fit, it first shortens the table in place.
func (c *compaction) shrink(ctx context.Context, t *compactable) error {
	mover := newEventMover(c, t)
	for t.worthRewriting() {
		awaitCheckpoint(ctx, c.conn)
		err := execBriefly(ctx, c.conn, probeSQL(pgx.Identifier{c.schema}.Sanitize(), t.live+min(t.live, maxRewriteLog)+reserveHeadroom))
		if err == nil {
			return c.rewrite(ctx, t)
		}
		if sqlState(err) != diskFullState {
			return err
		}
		shorter, err := mover.shorten(ctx)
		if err != nil {
			return err
		}
		if !shorter {
			c.result.Skipped = append(c.result.Skipped, t.name)
			return nil
		}
	}
	return nil
}

func (c *compaction) rewrite(ctx context.Context, t *compactable) error {
	before, err := c.file(ctx, t)
	if err != nil {
		return err
	}
	for range rewriteTries {
		if _, err := c.conn.Exec(ctx, `VACUUM (FULL, SKIP_LOCKED) `+t.quoted); err != nil {
			return err
		}
		after, err := c.file(ctx, t)
		if err != nil {
			return err
		}
		if after != before {
			return c.measure(ctx, t)
		}
		if !sleep(ctx, rewritePause) {
			return ctx.Err()
		}
	}
	c.result.Skipped = append(c.result.Skipped, t.name)
	return nil
}

// file identifies a table's file, which a rewrite replaces.
func (c *compaction) file(ctx context.Context, t *compactable) (node int64, err error) {
	err = c.conn.QueryRow(ctx, `SELECT coalesce(pg_relation_filenode($1::text::regclass)::bigint, 0)`, t.quoted).Scan(&node)
	return node, err
}
