package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// transaction runs f in a transaction, and commits.
func (s *Store) transaction(ctx context.Context, f func(tx pgx.Tx) error) error {
	return s.transactionIn(ctx, s.incarnation.Load(), f)
}

// transactionIn is transaction for work that is valid only in one incarnation.
func (s *Store) transactionIn(ctx context.Context, in *incarnation, f func(tx pgx.Tx) error) error {
	return s.transactionWith(ctx, in.beginWrite, f)
}

// transactionWith is transaction with its own statements to begin it.
func (s *Store) transactionWith(ctx context.Context, begin string, f func(tx pgx.Tx) error) error {
	conn, err := s.pool.Acquire(ctx)
	if err != nil {
		return err
	}
	defer conn.Release()
	return s.afterTransaction(conn, pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{BeginQuery: begin}, f))
}

// afterTransaction must follow a transaction that ended with err. It returns the transaction's result.
func (s *Store) afterTransaction(conn *pgxpool.Conn, err error) error {
	changes := takeEnds(conn.Conn())
	if err != nil {
		return err
	}
	s.ends.Committed(changes)
	return confirmed(conn)
}

// A commit that waits for a synchronous standby and is told not to wait any
// longer, by whom or what ever, is a success for the server, and a warning. To us
// it is a transaction whose end nobody knows: a standby that takes over may not
// have it.
var errUnconfirmed = unavailable("the database's standby didn't confirm the change", nil)

// unconfirmed is where a connection's data say that it got that warning.
const unconfirmed = "surehook_unconfirmed"

func noticed(conn *pgconn.PgConn, n *pgconn.Notice) {
	if n.Routine == "SyncRepWaitForLSN" { // texts are in the server's language
		conn.CustomData()[unconfirmed] = true
	}
}

// confirmed tells whether what conn committed last is where it is to be.
func confirmed(conn *pgxpool.Conn) error {
	data := conn.Conn().PgConn().CustomData()
	if data[unconfirmed] == nil {
		return nil
	}
	delete(data, unconfirmed)
	return errUnconfirmed
}

// terseTx is a transaction that travels little: it begins with its first batch
// and may end with its last. It runs with byIndex.
type terseTx struct {
	c            *pgxpool.Conn
	in           *incarnation // the transaction fails in any other
	begun, ended bool
}

// terse runs f in a terseTx, and commits unless f has done so. It waits for a lock only
// for terseLockWait; again then decides whether to begin again.
func (s *Store) terse(ctx context.Context, f func(tx *terseTx) error) error {
	return markLockWait(s.terseOnce(ctx, f))
}

func (s *Store) terseOnce(ctx context.Context, f func(tx *terseTx) error) error {
	conn, err := s.pool.Acquire(ctx)
	if err != nil {
		return err
	}
	tx := &terseTx{c: conn, in: s.incarnation.Load()}
	defer conn.Release() // in the middle of a transaction: the pool closes it
	if err := f(tx); err != nil {
		_ = tx.Rollback(ctx) // the error is f's
		return s.afterTransaction(conn, err)
	}
	return s.afterTransaction(conn, tx.Commit(ctx))
}

func (t *terseTx) begin(ctx context.Context) error {
	if t.begun {
		return nil
	}
	t.begun = true
	_, err := t.c.Exec(ctx, beginReadCommitted+`; `+t.in.terseSettings)
	return err
}

// SendBatch sends the beginning along with the first batch.
func (t *terseTx) SendBatch(ctx context.Context, b *pgx.Batch) pgx.BatchResults {
	if !t.begun {
		t.begun = true
		all := &pgx.Batch{}
		all.Queue(beginReadCommitted)
		all.Queue(t.in.terseSettings)
		all.QueuedQueries = append(all.QueuedQueries, b.QueuedQueries...)
		b = all
	}
	return t.c.SendBatch(ctx, b)
}

// last sends a batch and the commit behind it.
func (t *terseTx) last(ctx context.Context, b *pgx.Batch) error {
	b.Queue(`commit`)
	err := t.SendBatch(ctx, b).Close()
	t.ended = err == nil
	return err
}

// alone is last for a transaction's only statement, which checks the incarnation itself, includes
// flushCommit and supervised, and does not need byIndex. In a prepared session, it needs no BEGIN and no settings.
func (t *terseTx) alone(ctx context.Context, b *pgx.Batch) error {
	if t.c.Conn().PgConn().CustomData()[autocommitReady] == nil {
		return t.last(ctx, b)
	}
	return t.c.SendBatch(ctx, b).Close()
}

// Exec implements pgx.Tx.
func (t *terseTx) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	if err := t.begin(ctx); err != nil {
		return pgconn.CommandTag{}, err
	}
	return t.c.Exec(ctx, sql, args...)
}

// Query implements pgx.Tx.
func (t *terseTx) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	if err := t.begin(ctx); err != nil {
		return nil, err
	}
	return t.c.Query(ctx, sql, args...)
}

// QueryRow implements pgx.Tx.
func (t *terseTx) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	if err := t.begin(ctx); err != nil {
		return failedRow{err}
	}
	return t.c.QueryRow(ctx, sql, args...)
}

// failedRow is the row of a query that was not sent.
type failedRow struct{ err error }

func (r failedRow) Scan(...any) error { return r.err }

// Commit implements pgx.Tx. What the server turned into a rollback is an error.
func (t *terseTx) Commit(ctx context.Context) error {
	if !t.begun || t.ended {
		return nil
	}
	t.ended = true
	tag, err := t.c.Exec(ctx, `commit`)
	if err == nil && tag.String() == "ROLLBACK" {
		err = pgx.ErrTxCommitRollback
	}
	return err
}

// Rollback implements pgx.Tx.
func (t *terseTx) Rollback(ctx context.Context) error {
	if !t.begun || t.ended || t.c.Conn().IsClosed() {
		return nil
	}
	t.ended = true
	_, err := t.c.Exec(ctx, `rollback`)
	return err
}

// Begin implements pgx.Tx by a savepoint.
func (t *terseTx) Begin(ctx context.Context) (pgx.Tx, error) {
	if err := t.begin(ctx); err != nil {
		return nil, err
	}
	return t.c.Begin(ctx)
}

// CopyFrom implements pgx.Tx.
func (t *terseTx) CopyFrom(ctx context.Context, table pgx.Identifier, columns []string, rows pgx.CopyFromSource) (int64, error) {
	if err := t.begin(ctx); err != nil {
		return 0, err
	}
	return t.c.CopyFrom(ctx, table, columns, rows)
}

// Conn implements pgx.Tx.
func (t *terseTx) Conn() *pgx.Conn { return t.c.Conn() }

// LargeObjects implements pgx.Tx: there are none.
func (*terseTx) LargeObjects() pgx.LargeObjects { return pgx.LargeObjects{} }

// Prepare implements pgx.Tx.
func (t *terseTx) Prepare(ctx context.Context, name, sql string) (*pgconn.StatementDescription, error) {
	return t.c.Conn().Prepare(ctx, name, sql)
}

var _ pgx.Tx = (*terseTx)(nil)
