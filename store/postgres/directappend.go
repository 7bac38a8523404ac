package postgres

import (
	"bytes"
	"context"
	"regexp"
	"slices"
	"strconv"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// A direct append stores a batch in one statement, so that the whole transaction takes one
// round trip. Its lists hold only the low bits of the keys, because the time is not known yet.
// It stores nothing and returns no row if the configuration version is not $6, the time is
// before $7, or the incarnation is not $8.
// Statements in the same round trip first lock the owners, if there are any; see sequenced.
var directSQL = map[directKind]string{
	{}:                            plainSQL(unsequenced),
	{checked: true}:               checkedSQL(unsequenced),
	{owners: true}:                plainSQL(sequenced(plainParams, `'{}'`)),
	{checked: true, owners: true}: checkedSQL(sequenced(checkedParams, `repeats`)),
}

// directKind selects a statement, so that a batch pays only for the steps that it needs.
type directKind struct{ checked, owners bool }

// The numbers of parameters that guardArgs and checkedArgs return.
const (
	plainParams   = 8
	checkedParams = 9
)

// plainSQL fails if an ID exists. It stores nothing once any ID has an alias, because
// the ID itself may be free again while the alias makes an event a repeat.
func plainSQL(n sequencing) string {
	return `WITH ` + directGuard(``, `aliases = 0`+n.condition) + `, k AS (
		INSERT INTO surehook.event_keys (id, tenant, key, hash)
		SELECT unnest($2::text[]), unnest($3::text[]), high | unnest($4::bigint[]), unnest($5::bytea[]) FROM t
	), ` + directInserts(plainParams, n, `alias`, ``, ``) + `
	SELECT ms, me, -1::bigint, 0::bigint, NULL::bytea FROM t` + n.result
}

// checkedSQL looks the IDs up first. It leaves out repeats, and uses the alias of an event whose ID
// another tenant has, in the table or earlier in the batch ($9). It returns a row for each of
// these events, with the key and hash of a repeat's original. It fails if another transaction
// takes an ID meanwhile, and leaves the database's first alias to appendIn.
func checkedSQL(n sequencing) string {
	return `WITH known AS MATERIALIZED (
		SELECT i.low, k.key, k.hash, coalesce(k.tenant = i.tenant, false) AS repeat
		FROM (SELECT unnest($2::text[]) AS id, unnest($3::text[]) AS tenant, unnest($4::bigint[]) AS low) i
		LEFT JOIN LATERAL (SELECT tenant, key, hash FROM surehook.event_keys WHERE id = ANY(ARRAY[i.id, i.id || ' ' || i.tenant])
			ORDER BY id DESC LIMIT 1) k ON true
		WHERE k.key IS NOT NULL OR i.low = ANY($9::bigint[])
	), ` + directGuard(`, ARRAY(SELECT low FROM known WHERE repeat) AS repeats, ARRAY(SELECT low FROM known WHERE NOT repeat) AS aliased`,
		`(aliases > 0 OR NOT EXISTS (SELECT FROM known WHERE NOT repeat))`+n.condition) + `, k AS (
		INSERT INTO surehook.event_keys (id, tenant, key, hash)
		SELECT CASE WHEN low = ANY(aliased) THEN id || ' ' || tenant ELSE id END, tenant, high | low, hash
		FROM (SELECT unnest($2::text[]) AS id, unnest($3::text[]) AS tenant, unnest($4::bigint[]) AS low, unnest($5::bytea[]) AS hash) x, t
		WHERE low <> ALL(repeats)
	), ` + directInserts(checkedParams, n, `CASE WHEN key = ANY(aliased) THEN alias END`, ` WHERE key <> ALL(repeats)`, ` WHERE event <> ALL(repeats)`) + `
	SELECT ms, me, coalesce(low, -1), CASE WHEN repeat THEN key ELSE 0 END, hash FROM t LEFT JOIN known ON true` + n.result
}

// directGuard defines the table t, which has one row if the batch may be stored.
func directGuard(columns, condition string) string {
	return `t AS MATERIALIZED (SELECT ms, me, (ms - 1577836800000) << 22 AS high, ` + flushCommit + `, ` + supervised + columns + ` FROM (` + batchSQL + `) b
		WHERE config = $6 AND ms >= $7 AND ` + incarnationID + ` = $8 AND ` + condition + `)`
}

// directInserts defines the inserts of the events and the pending rows, whose parameters follow the
// statement's own and those of the sequencing. The events' parameters come last; see insertEventsSQL.
func directInserts(params int, n sequencing, alias, whereEvents, wherePending string) string {
	events := insertEventsSQL(`high | key`, `ms`, alias, n.sequence, `, t`+whereEvents)
	pending := insertPendingSQL(`high | event`, `CASE WHEN owner <> 0 THEN me END`, `ms`, n.sequence, `, t`+wherePending)
	params += n.params
	return n.tables + `e AS (` + shiftParams(events, params+pendingParams) + `), p AS (` + shiftParams(pending, params) + `)`
}

// shiftParams adds n to the number of each parameter in sql.
func shiftParams(sql string, n int) string {
	return regexp.MustCompile(`\$\d+`).ReplaceAllStringFunc(sql, func(param string) string {
		number, _ := strconv.Atoi(param[1:]) // the pattern admits only digits
		return "$" + strconv.Itoa(number+n)
	})
}

// direct reports whether the batch was matched with the given configuration version, and
// needs no decision between taking its IDs and storing its rows.
func (b *appendBatch) direct(version int64) bool {
	if b.alone() {
		return false
	}
	for i := range b.refs {
		r := &b.refs[i]
		switch {
		case r.job.version != version, r.job.changed:
			return false
		case r.item.Outbox != 0, r.item.Event.Failure != "", len(messagelog.Keys(r.item.Event)) > 0:
			return false
		case slices.ContainsFunc(r.item.Targets, isSentinel):
			return false
		}
	}
	return len(b.refs) > 0
}

func isSentinel(t storage.Target) bool { return t.Match.Sentinel }

// directResult is what a direct append returns. A row with -1 as its low bits has only the time and
// the epoch. A row without a time has the place and the sequence of an event; see sequenced.
type directResult struct {
	ms    int64
	me    *int64
	known map[int64]original // by the low bits of the new event's key; nil if all IDs were free

	sequences []int64 // by place, from 1
}

// original is the event that another one repeats. It is zero if the ID is another tenant's.
type original struct {
	key  int64
	hash []byte
}

func (d *directResult) scan(rows pgx.Rows) error {
	var ms, low int64
	var me *int64
	var o original
	_, err := pgx.ForEachRow(rows, []any{&ms, &me, &low, &o.key, &o.hash}, func() error {
		if ms == 0 {
			d.sequences[low] = o.key
			return nil
		}
		d.ms = ms
		d.me = me
		if low < 0 {
			return nil
		}
		if d.known == nil {
			d.known = make(map[int64]original)
		}
		d.known[low] = o
		return nil
	})
	return err
}

// appendDirect stores a batch with checkedSQL or plainSQL. It returns errOutdated if it stored nothing.
func (s *Store) appendDirect(ctx context.Context, tx *terseTx, b *appendBatch, checked bool) error {
	version := s.append.config.Load()
	b.epoch = s.Lease().Epoch
	b.refuseOtherGenerations(tx.in.generation)
	floor := s.append.floor.Load()
	if !b.direct(version) || !floor.appliesTo(tx.in.generation, version) {
		return errOutdated
	}
	b.reset()
	result, err := s.sendDirect(ctx, tx, b, floor, directKind{checked: checked, owners: len(b.owners) > 0})
	if err != nil {
		return err
	}
	if result.ms == 0 {
		b.refused = true
		return errOutdated
	}
	b.take(b.byID, result.ms, version, result.me, func(int64) bool { return true })
	b.applySequences(result.sequences)
	if checked && b.applyKnown(result) {
		s.append.beCareful()
	}
	return nil
}

// sendDirect runs the transaction of a direct append.
func (s *Store) sendDirect(ctx context.Context, tx *terseTx, b *appendBatch, floor *periodFloor, kind directKind) (directResult, error) {
	var result directResult
	var args []any
	send := tx.alone
	if kind.checked {
		args = b.checkedArgs(tx.in, floor)
		send = tx.last
	} else {
		args = b.guardArgs(tx.in, floor)
	}
	batch := &pgx.Batch{}
	if kind.owners {
		tenants, owners := b.ownerLists()
		batch.Queue(genericPlans)
		batch.Queue(s.q(createOwnersSQL), tenants, owners)
		batch.Queue(s.q(`SELECT`+fromLockedOwners), tenants, owners)
		starts, stops, lows := b.placeEvents()
		args = append(args, tenants, owners, starts, stops, lows)
		result.sequences = make([]int64, 1+len(lows))
		send = tx.last
	}
	heads := b.markHeads()
	batch.Queue(s.q(directSQL[kind]), append(args, b.rowArgs()...)...).Query(result.scan)
	s.queueHeadChecks(batch, heads)
	err := send(ctx, batch)
	return result, err
}

// guardArgs returns the first 8 parameters of a direct append.
func (b *appendBatch) guardArgs(in *incarnation, floor *periodFloor) []any {
	return append(b.keyArgs(b.epoch, b.byID), floor.config, floor.ms, in.id)
}

// rowArgs returns the parameters of directInserts. It marks the events as stored, with
// provisional keys and epochs that take replaces.
func (b *appendBatch) rowArgs() []any {
	for i := range b.refs {
		if r := &b.refs[i]; !r.needsNoKey() {
			r.state = stored
			r.key = r.low & keyMask
			r.epoch = b.epoch
		}
	}
	pending := b.pendingArgs()
	if pending == nil {
		pending = make([]any, pendingParams)
	}
	return slices.Concat(pending, b.eventArgs())
}

// checkedArgs returns the first parameters of checkedSQL. It leaves out the events that repeat an
// earlier one in the batch, and gives every other a provisional alias.
func (b *appendBatch) checkedArgs(in *incarnation, floor *periodFloor) []any {
	var shared []int64
	var previous *surehook.Event
	for _, i := range b.byID {
		r := &b.refs[i]
		e := r.item.Event
		switch {
		case previous == nil || previous.ID != e.ID:
		case previous.Tenant == e.Tenant:
			r.state = repeated
		default:
			shared = append(shared, r.low&keyMask)
		}
		previous = e
	}
	args := append(b.guardArgs(in, floor), shared)
	for i := range b.refs {
		r := &b.refs[i]
		r.alias = row.Alias(r.item.Event.ID)
	}
	return args
}

// applyKnown notes the result of checkedSQL, and reports whether any ID was taken.
func (b *appendBatch) applyKnown(result directResult) (anyTaken bool) {
	var first original // of the current ID and tenant
	for _, i := range b.byID {
		r := &b.refs[i]
		found, known := result.known[r.low&keyMask]
		anyTaken = anyTaken || known || r.state == repeated
		switch {
		case r.state == repeated:
			r.repeat(first)
		case found.key != 0:
			first = found
			r.repeat(first)
		default:
			first = original{r.key, r.hash}
		}
		if !known {
			r.alias = ""
		}
		// The original may not have reached the standby. Locking the node's row makes this commit
		// wait for the standby too. Without a lease there is no such row, and answerTwins waits instead.
		if result.me == nil && r.state != stored {
			r.state = twin
		}
	}
	return anyTaken
}

// repeat marks an event whose tenant has used its ID for another one.
func (r *ref) repeat(of original) {
	r.key = of.key
	r.state = taken
	if r.repeats(of) {
		r.state = repeated
	}
}

// repeats reports whether an event is a duplicate of the one that has its ID, and not a conflict.
func (r *ref) repeats(o original) bool {
	return bytes.Equal(o.hash, r.hash) && r.item.Event.Message == nil
}
