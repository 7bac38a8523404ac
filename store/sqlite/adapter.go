package sqlite

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
)

// dialect translates the statements of package admin. The single writer needs no row
// locks, and a partial index is used only if its condition is spelled the same way.
var dialect = strings.NewReplacer(
	"surehook.", "", "$", "?",
	"= true", "= 1", "= false", "= 0", ` COLLATE "C"`, "",
	"= ANY(", "IN (SELECT value FROM json_each(", "::bigint[])", "))", "::text[])", "))", "/*unindexed*/", "+", " OFFSET 0)", ")",
	" FOR NO KEY UPDATE OF r", "", " FOR NO KEY UPDATE", "", " FOR UPDATE SKIP LOCKED", "", " FOR UPDATE", "", " FOR SHARE", "",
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
	return d.s.read(ctx, func(c *conn) error { return f(d.s.adminTx(c)) })
}

func (d adminDB) ReadOnce(ctx context.Context, f func(admin.Tx) error) error { return d.Read(ctx, f) }

func (d adminDB) Write(_ context.Context, f func(admin.Tx) error) error {
	return d.s.change(func(c *conn) error { return f(d.s.adminTx(c)) })
}

func (d adminDB) RetentionChanged() { d.s.pruneAnew() }

func (d adminDB) Generation() int64 { return d.s.Lease().Generation }

// SealPeriods has nothing to do: with a single writer, the trigger knows a period's last key.
func (adminDB) SealPeriods(context.Context, ...int64) error { return nil }

func (adminDB) EndpointSearch() string {
	return `instr(lower(e.id || ' ' || e.uid || ' ' || e.description || ' ' || substr(e.url, 1, instr(replace(e.url, '#', char(63)) || char(63), char(63)) - 1)), lower(?)) > 0`
}

// adminTx implements admin.Tx.
type adminTx struct {
	s        *Store
	c        *conn
	now      time.Time // zero until it is read
	mistyped []int     // the columns of the row that Query is visiting; see Mistyped
}

func (s *Store) adminTx(c *conn) *adminTx { return &adminTx{s: s, c: c} }

// translate applies dialect, and passes the store's clock as one more argument.
func (t *adminTx) translate(sql string, args []any) (string, []any) {
	if clock := "surehook.clock()"; strings.Contains(sql, clock) {
		args = append(slices.Clip(args), t.s.now())
		sql = strings.ReplaceAll(sql, clock, "$"+strconv.Itoa(len(args)))
	}
	translated, ok := t.c.translations[sql]
	if !ok {
		translated = dialect.Replace(sql)
		t.c.translations[sql] = translated
	}
	return translated, args
}

func (t *adminTx) Exec(sql string, args ...any) (int64, error) {
	sql, args = t.translate(sql, args)
	return t.c.exec(sql, args...)
}

func (t *adminTx) Query(sql string, args, dest []any, visit func()) error {
	sql, args = t.translate(sql, args)
	return t.c.each(sql, args, func(st *sqlite3.Stmt) error {
		t.mistyped = nil
		for i, d := range dest {
			stored := st.ColumnType(i)
			if needsNumber(d) && (stored == sqlite3.TEXT || stored == sqlite3.BLOB) {
				t.mistyped = append(t.mistyped, i)
			}
			if err := scanColumn(st, i, stored, d); err != nil {
				return err
			}
		}
		visit()
		return nil
	})
}

func (t *adminTx) Mistyped(column int) bool { return slices.Contains(t.mistyped, column) }

func needsNumber(dest any) bool {
	switch dest.(type) {
	case *int, *int64, *bool, *time.Time:
		return true
	}
	return false
}

func scanColumn(st *sqlite3.Stmt, i int, stored sqlite3.Datatype, dest any) (err error) {
	if stored == sqlite3.NULL {
		return admin.ScanNull(dest)
	}
	switch d := dest.(type) {
	case *string:
		*d = st.ColumnText(i)
	case *int:
		*d = st.ColumnInt(i)
	case *int64:
		*d = st.ColumnInt64(i)
	case *bool:
		*d = st.ColumnBool(i)
	case *[]byte:
		*d = st.ColumnBlob(i, nil)
	case *[]string:
		*d, err = unlist(st.ColumnRawText(i))
	case *time.Time:
		*d = at(st.ColumnInt64(i))
	case admin.Encoded:
		err = d.Decode(st.ColumnText(i), false)
	default:
		err = fmt.Errorf("sqlite: cannot scan into a %T", dest)
	}
	return err
}

func (t *adminTx) Now() (time.Time, error) {
	if t.now.IsZero() {
		t.now = at(millis(t.s.now()))
	}
	return t.now, nil
}

func (t *adminTx) NewKey() (int64, time.Time, error) {
	now, err := t.Now()
	return t.s.keys.take(1), now, err
}

func (t *adminTx) LastEventKey() (int64, error) { return t.s.keys.take(1), nil }

func (t *adminTx) DeleteExpired(table, primaryKey, column string, cutoff time.Time, limit int) error {
	_, err := t.c.exec(fmt.Sprintf(`DELETE FROM %[1]s WHERE (%[2]s) IN (SELECT %[2]s FROM %[1]s WHERE %[3]s <= ? ORDER BY %[3]s LIMIT ?)`,
		table, primaryKey, column), cutoff, limit)
	return err
}

func (t *adminTx) Lock(...string) error            { return nil }
func (t *adminTx) RequireFormat(int, string) error { return nil }
func (t *adminTx) ConfigChanged() error            { return t.s.configChanged(t.c) }
func (t *adminTx) PartnerChanged(id string) error  { return t.s.partnerChanged(t.c, id) }
func (t *adminTx) Enqueue(e *surehook.Event) error {
	return t.s.putOutbox(t.c, storage.OutboxEvent{Event: e})
}
func (t *adminTx) LockClaims(int64) error      { return nil }
func (t *adminTx) Unseal(e *surehook.Endpoint) { t.s.vault.Open(e) }

func (t *adminTx) NoteDamage(d admin.Damage) { t.s.damage.Note(t.s.log, d) }

func (t *adminTx) Seal(e *surehook.Endpoint) (*surehook.Endpoint, error) { return t.s.vault.Sealed(e) }

func (t *adminTx) EndpointChanged(keys ...int64) error {
	if err := t.s.bumpConfig(t.c, keys[0]); err != nil {
		return err
	}
	for _, key := range keys[1:] {
		if _, err := t.c.exec(`UPDATE endpoints SET changed = ? WHERE key = ?`, t.s.config.Load(), key); err != nil {
			return err
		}
	}
	return nil
}

func (t *adminTx) ReleaseParked(endpoint int64, now time.Time) error {
	return disorder(t.c, endpoint, now)
}

func (t *adminTx) EndDeliveries(rows []storage.Delivery, code surehook.Code, letters bool) error {
	return t.s.end(t.c, rows, code, t.s.now(), letters, len(rows))
}
