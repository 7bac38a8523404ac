package postgres

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strconv"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/messagelog"
)

// directSQL stores a batch in one statement, so that the whole transaction takes one round
// trip. The lists hold only the low bits of the keys, because the time is not known yet.
// If the configuration version is not $6, the time is before $7, or an ID has an alias, it
// stores nothing and returns no row. An ID that exists fails it.
var directSQL = `WITH t AS MATERIALIZED (
	SELECT ms, me, (ms - 1577836800000) << 22 AS high FROM (` + batchSQL + `) b WHERE config = $6 AND ms >= $7 AND aliases = 0
), k AS (
	INSERT INTO surehook.event_keys (id, tenant, key, hash)
	SELECT unnest($2::text[]), unnest($3::text[]), high | unnest($4::bigint[]), unnest($5::bytea[]) FROM t
), e AS (` + shiftParams(insertEventsSQL(`high | key`, `ms`, `, t`), directParams) + `
), p AS (` + shiftParams(insertPendingSQL(`high | event`, `CASE WHEN owner <> 0 THEN me END`, `ms`, `, t`), directParams+eventParams) + `
)
SELECT ms, me FROM t`

// directParams is the number of parameters of directSQL before those of the events.
const directParams = 7

// shiftParams adds n to the number of each parameter in sql.
func shiftParams(sql string, n int) string {
	return regexp.MustCompile(`\$\d+`).ReplaceAllStringFunc(sql, func(param string) string {
		number, _ := strconv.Atoi(param[1:]) // the pattern admits only digits
		return "$" + strconv.Itoa(number+n)
	})
}

// appendPlain stores a batch whose IDs are probably new, and fails if one is not.
func (s *Store) appendPlain(ctx context.Context, b *appendBatch) error {
	version := s.append.config.Load()
	if !b.direct(version) {
		return s.appendCurrent(ctx, b, s.takePlainKeys)
	}
	err := s.terse(ctx, func(tx *terseTx) error { return s.appendDirect(ctx, tx, b, version) })
	if errors.Is(err, errOutdated) {
		return s.appendCurrent(ctx, b, s.takePlainKeys)
	}
	return err
}

// direct reports whether the batch was matched with the given configuration version, and
// needs no decision between taking its IDs and storing its rows.
func (b *appendBatch) direct(version int64) bool {
	if len(b.owners) > 0 {
		return false
	}
	for i := range b.refs {
		r := &b.refs[i]
		switch {
		case r.job.version != version, r.job.changed:
			return false
		case r.item.Outbox != 0, len(messagelog.Keys(r.item.Event)) > 0:
			return false
		case slices.ContainsFunc(r.item.Targets, isSentinel):
			return false
		}
	}
	return len(b.refs) > 0
}

func isSentinel(t surehook.Target) bool { return t.Sighting.Sentinel }

// appendDirect stores a batch with directSQL. It returns errOutdated if it stored nothing.
func (s *Store) appendDirect(ctx context.Context, tx *terseTx, b *appendBatch, version int64) error {
	b.epoch = s.Lease().Epoch
	b.refuseOtherGenerations(tx.in.generation)
	if slices.ContainsFunc(b.jobs, func(j *appendJob) bool { return j.changed }) {
		return errOutdated
	}
	floor := s.append.floor.Load()
	if !floor.appliesTo(tx.in.generation, version) {
		return errOutdated
	}
	b.reset()
	var ms int64
	var me *int64
	batch := &pgx.Batch{}
	batch.Queue(s.q(directSQL), b.directArgs(tx.in, floor)...).Query(func(rows pgx.Rows) error {
		_, err := pgx.ForEachRow(rows, []any{&ms, &me}, func() error { return nil })
		return err
	})
	if err := tx.last(ctx, batch); err != nil {
		return err
	}
	if ms == 0 {
		return errOutdated
	}
	b.take(b.byID, ms, version, me, func(int64) bool { return true })
	return nil
}

// directArgs returns the parameters of directSQL. It marks the events as stored, with
// provisional keys and owners that take replaces.
func (b *appendBatch) directArgs(in *incarnation, floor *periodFloor) []any {
	for i := range b.refs {
		r := &b.refs[i]
		r.state = stored
		r.key = r.low & keyMask
		r.epoch = b.epoch
	}
	pending := b.pendingArgs()
	if pending == nil {
		pending = make([]any, pendingParams)
	}
	return slices.Concat(b.keyArgs(b.epoch, b.byID), []any{floor.config, floor.ms}, b.eventArgs(in), pending)
}
