package postgres

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// These aliases let Store embed the types without exporting a field.
type (
	sharedMethods = admin.Shared
	handle        = storage.Handle
)

// CreateReplay implements storage.Replays. It sets Key and the timestamps, and Total if that is not set.
func (s *Store) CreateReplay(ctx context.Context, r *surehook.Replay, a *surehook.AuditEntry) error {
	return admin.CreateReplay(ctx, adminDB{s}, r, a)
}

// EndPullSession implements storage.PullSessions.
func (s *Store) EndPullSession(ctx context.Context, session int64, reason string, idle time.Duration, a *surehook.AuditEntry) (bool, error) {
	return admin.EndPullSession(ctx, adminDB{s}, session, reason, idle, a)
}

// ClaimPolls implements storage.Polls.
func (s *Store) ClaimPolls(ctx context.Context, provider string, subjects []string, hold time.Duration, limit int) (polls []*storage.Poll, next time.Duration, err error) {
	return admin.ClaimPolls(ctx, adminDB{s}, provider, subjects, hold, limit)
}

// adminDB implements admin.DB.
type adminDB struct{ s *Store }

func (d adminDB) Read(ctx context.Context, f func(admin.Tx) error) error {
	return d.s.read(ctx, func(tx pgx.Tx) error { return f(d.s.adminTx(ctx, tx)) })
}

func (d adminDB) ReadOnce(ctx context.Context, f func(admin.Tx) error) error {
	if d.s.closed.Load() {
		return errClosed
	}
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()
	return wrap(d.s.again(ctx, func() error { return f(autocommit{d.s.adminTx(ctx, nil)}) }))
}

// autocommit runs its queries outside a transaction.
type autocommit struct{ *adminTx }

func (t autocommit) Query(sql string, args, dest []any, visit func()) error {
	return t.queryOn(t.s.pool, sql, args, dest, visit)
}

func (d adminDB) Write(ctx context.Context, f func(admin.Tx) error) error {
	return d.s.change(ctx, func(ctx context.Context, tx pgx.Tx) error { return f(d.s.adminTx(ctx, tx)) })
}

func (d adminDB) RetentionChanged() { d.s.days.forget() }

func (d adminDB) Generation() int64 { return d.s.Lease().Generation }

func (adminDB) EndpointSearch() string {
	return `strpos(lower((e.id || ' ' || e.uid || ' ' || e.description || ' ' || split_part(split_part(e.url, '#', 1), chr(63), 1)) COLLATE "C"), lower(?::text COLLATE "C")) > 0`
}

// adminTx implements admin.Tx.
type adminTx struct {
	s   *Store
	ctx context.Context
	tx  pgx.Tx
	now int64 // 0 until it is read
}

func (s *Store) adminTx(ctx context.Context, tx pgx.Tx) *adminTx {
	return &adminTx{s: s, ctx: ctx, tx: tx}
}

// putAudit is admin.Audit for a transaction that has already read the clock.
func (s *Store) putAudit(ctx context.Context, tx pgx.Tx, now int64, a *surehook.AuditEntry) error {
	return admin.Audit(&adminTx{s: s, ctx: ctx, tx: tx, now: now}, a)
}

// forDriver converts the arguments or scan destinations that have a stored form of their own.
func forDriver(values []any) []any {
	out := slices.Clone(values)
	for i, v := range values {
		switch v := v.(type) {
		case time.Time:
			out[i] = millis(v)
		case *time.Time:
			out[i] = intoTime{v}
		case []string:
			out[i] = row.List(v)
		case admin.TextArray:
			out[i] = []string(v)
		case *[]string:
			out[i] = intoList{v}
		case admin.Encoded:
			out[i] = intoEncoded(v)
		}
	}
	return out
}

func (t *adminTx) Exec(sql string, args ...any) (int64, error) {
	tag, err := t.tx.Exec(t.ctx, t.s.q(sql), forDriver(args)...)
	return tag.RowsAffected(), err
}

func (t *adminTx) Query(sql string, args, dest []any, visit func()) error {
	return t.queryOn(t.tx, sql, args, dest, visit)
}

func (t *adminTx) queryOn(db rowsQuerier, sql string, args, dest []any, visit func()) error {
	rows, err := db.Query(t.ctx, t.s.q(sql), forDriver(args)...)
	if err != nil {
		return err
	}
	defer rows.Close()
	all, present := forDriver(dest), make([]any, len(dest))
	for rows.Next() {
		clear(present) // Scan skips nil destinations
		for i, raw := range rows.RawValues() {
			if raw != nil {
				present[i] = all[i]
			} else if err := scanNull(dest[i]); err != nil {
				return err
			}
		}
		if err := rows.Scan(present...); err != nil {
			return err
		}
		visit()
	}
	return rows.Err()
}

func (t *adminTx) Now() (_ time.Time, err error) {
	if t.now == 0 {
		t.now, err = t.s.now(t.ctx, t.tx)
	}
	return at(t.now), err
}

func (t *adminTx) NewKey() (key int64, now time.Time, err error) {
	if now, err = t.Now(); err == nil {
		key, err = t.s.key(t.ctx, t.tx, t.now)
	}
	return key, now, err
}

func (t *adminTx) DeleteExpired(table, _, column string, cutoff time.Time, limit int) error {
	_, err := t.Exec(fmt.Sprintf(`DELETE FROM surehook.%[1]s WHERE ctid = ANY (ARRAY(
		SELECT ctid FROM surehook.%[1]s WHERE %[2]s <= $1 ORDER BY %[2]s LIMIT $2 FOR UPDATE SKIP LOCKED))`, table, column), cutoff, limit)
	return err
}

func (t *adminTx) ConfigChanged() error {
	_, err := t.s.nextConfig(t.ctx, t.tx)
	return err
}

func (t *adminTx) Lock(names ...string) error {
	if len(names) == 1 {
		return t.s.exclude(t.ctx, t.tx, names[0])
	}
	_, err := t.tx.Exec(t.ctx, `SELECT pg_advisory_xact_lock(hashtextextended($1::text || ' ' || name, 0)) FROM unnest($2::text[]) name`, t.s.opt.Schema, names)
	return err
}

func (t *adminTx) PartnerChanged(tenant string) error { return t.s.partnerChanged(t.ctx, t.tx, tenant) }
func (t *adminTx) LockClaims(endpoint int64) error    { return t.s.excludeClaims(t.ctx, t.tx, endpoint) }
func (t *adminTx) Unseal(e *surehook.Endpoint)        { t.s.vault.Open(e) }

func (t *adminTx) Mistyped(int) bool { return false }

func (t *adminTx) NoteDamage(d admin.Damage) { t.s.damage.Note(t.s.log, d) }

func (t *adminTx) Seal(e *surehook.Endpoint) (*surehook.Endpoint, error) {
	return t.s.vault.Sealed(e)
}

func (t *adminTx) Enqueue(e *surehook.Event) error {
	_, err := t.s.putOutbox(t.ctx, t.tx, e)
	return err
}

func (t *adminTx) ReleaseParked(endpoint int64, now time.Time) error {
	return t.s.disorder(t.ctx, t.tx, endpoint, millis(now))
}
