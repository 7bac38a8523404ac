// Package admin holds the administrative SQL and the lists that both stores share.
// Appending, claiming and recording are tuned for each database and stay there.
//
// Statements are written for PostgreSQL, in a subset that the SQLite adapter can
// translate by replacing text: the surehook. prefix, surehook.clock(), $n parameters,
// = ANY($n::bigint[]), = ANY($n::text[]), a subquery's OFFSET 0 and row locks. Compare
// booleans with "= true" or "= false", so that SQLite can use its partial indexes. Anything
// else that differs is a method of DB or Tx.
package admin

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// Store implements the administrative methods of storage.Store. Both stores embed it,
// so each exported method becomes part of their public API. Put other queries on an
// unexported type, and add it to Shared.
type Store struct{ db DB }

// DB is a store's database. Read and Write may run f more than once.
type DB interface {
	// Read runs f in one snapshot.
	Read(ctx context.Context, f func(Tx) error) error
	// ReadHistory is Read for events, attempts and deliveries.
	ReadHistory(ctx context.Context, f func(HistoryTx) error) error
	// ReadOnce is Read in one round trip. f may run only one query, on a small table or by a key.
	ReadOnce(ctx context.Context, f func(Tx) error) error
	// Write runs f atomically and waits for the commit, even if ctx is canceled.
	Write(ctx context.Context, f func(Tx) error) error
	// RetentionChanged drops what the store has cached about tenants' retention.
	RetentionChanged()
	// EndpointSearch returns a condition that finds the text ? in the ID, uid, description or
	// URL of the endpoint e. It ignores ASCII case, and the URL's query and fragment.
	EndpointSearch() string
	// Generation returns the current storage.Lease.Generation.
	Generation() int64
	// AttemptHorizon returns a key below which every attempt has been committed, or will never be.
	// It must precede the snapshot that relies on it.
	AttemptHorizon(ctx context.Context) (int64, error)
	// SealPeriods implements storage.Recovery.
	SealPeriods(ctx context.Context, endpoints ...int64) error
}

// Tx is a transaction.
//
// Arguments are of type string, int, int64, bool, []byte, []string, []int64, TextArray or time.Time.
// Scan destinations are pointers to those types except []int64 and TextArray, or an Encoded.
type Tx interface {
	// Exec runs a statement and returns the number of rows that it changed.
	Exec(sql string, args ...any) (int64, error)
	// Query scans each row into dest and then calls visit. A NULL column sets its
	// destination to the zero value. If there is no row, dest is left unchanged.
	Query(sql string, args, dest []any, visit func()) error
	// Mistyped reports whether a column of the row that Query is visiting holds text or bytes
	// instead of the number that its destination needs. Only SQLite can store that.
	Mistyped(column int) bool
	// Now returns the store's time in whole milliseconds. The first call fixes it.
	Now() (time.Time, error)
	// NewKey returns a key for a new row, and Now.
	NewKey() (int64, time.Time, error)
	// LastEventKey returns a positive key that no committed event exceeds.
	LastEventKey() (int64, error)
	// EarliestAttempt returns the lowest key that an attempt of an event can have.
	EarliestAttempt(event int64) int64
	// Lock blocks other transactions that lock the same name until this one ends. It takes
	// the locks in the given order.
	Lock(names ...string) error
	// DeleteExpired deletes up to limit unlocked rows whose column is at or before cutoff.
	DeleteExpired(table, primaryKey, column string, cutoff time.Time, limit int) error

	// ConfigChanged increments the configuration version and notifies other nodes.
	// It locks the version counter, so all other locks must be taken first.
	ConfigChanged() error
	// PartnerChanged is ConfigChanged for a tenant whose partner or status has changed.
	PartnerChanged(tenant string) error
	// EndpointChanged is ConfigChanged for one or more locked endpoints, which get the same version.
	EndpointChanged(keys ...int64) error

	// RequireFormat fails while a registered node cannot read a data format, and would ignore
	// the named feature. After it succeeds, no such node can register.
	RequireFormat(format int, feature string) error

	// ReadRows reads the rows of a table that meet a condition. ReadEvents reads events, and the rows that find them by name.
	ReadRows(table, condition string, args ...any) (Rows, error)
	ReadEvents(keys []int64) ([]Rows, error)
	// InsertRows stores rows that another store has read, with their keys.
	InsertRows(rows Rows) error

	// Seal returns an endpoint with its credentials in their stored form.
	Seal(e *surehook.Endpoint) (*surehook.Endpoint, error)
	// Unseal decrypts an endpoint's credentials in place.
	Unseal(e *surehook.Endpoint)
	// NoteDamage logs a column of a row that cannot be decoded.
	NoteDamage(Damage)
	// CancelWatches queues the cancellation of the watches of locked sentinels, and clears them.
	CancelWatches(endpoints []int64) error

	// LockClaims blocks claims for an ordered endpoint until the transaction ends.
	LockClaims(endpoint int64) error
	// ReleaseParked makes deliveries due that wait for their turn in a sequence.
	ReleaseParked(endpoint int64, now time.Time) error
	// Enqueue adds an event to the outbox, unless it is already there.
	Enqueue(e *surehook.Event) error
	// Requeue replays events that still have their data, and returns how many it queued.
	// With manual, each gets one extra attempt instead of a new retry schedule. Without it,
	// canceled deliveries are left out.
	Requeue(endpoint int64, events []int64, manual bool) (int64, error)

	// EndDeliveries removes locked, free pending rows. With letters, each leaves a dead
	// letter and an attempt that have the code.
	EndDeliveries(rows []storage.Delivery, code surehook.Code, letters bool) error
	// CancelDeliveries replaces the pending rows of deliveries, claimed or not, with cancellations. The
	// deliveries are sorted by event and endpoint. See Sequences for the rows that waited behind them.
	CancelDeliveries(deliveries []storage.DeliveryKey) ([]CanceledRow, error)
	// CountedAs returns what each delivery counts as in the delivery report, by its stored attempts and cancellation.
	CountedAs(deliveries []storage.DeliveryKey) ([]storage.Ending, error)
	// NoteEnds keeps changes for the store's EndWatcher, which gets them if the transaction commits.
	NoteEnds(changes []storage.EndChange)
	// AddAttempts stores attempts that made no request, and sets their keys and IDs.
	AddAttempts(attempts []*surehook.Attempt) error
	// EraseEvents erases one or more events, whose keys ascend, and sets the counts in out.
	EraseEvents(keys []int64, out *storage.Erased) error
	// DeleteEvents removes events that have no pending rows, with their unique keys.
	DeleteEvents(keys []int64) error
}

// TextArray is the argument of = ANY($n::text[]). A []string is stored as JSON text instead.
type TextArray []string

// ErrRetry makes Write run a transaction again after it lost a race. It cannot
// occur on SQLite, which has a single writer.
var ErrRetry error = surehook.Errorf(surehook.Unavailable, "the database is busy")

func notFound(what string) error { return surehook.Errorf(surehook.NotFound, "no such %s", what) }

func isNotFound(err error) bool { return surehook.CodeOf(err) == surehook.NotFound }

// exec runs one statement in a transaction of its own.
func exec(ctx context.Context, db DB, sql string, args ...any) error {
	return db.Write(ctx, func(tx Tx) error {
		_, err := tx.Exec(sql, args...)
		return err
	})
}

// readValue returns the result of f, which runs in a snapshot of its own.
func readValue[T any](ctx context.Context, db DB, f func(Tx) (T, error)) (out T, err error) {
	err = db.Read(ctx, func(tx Tx) error {
		out, err = f(tx)
		return err
	})
	return out, err
}

// writeValue returns the result of f, which runs in a transaction of its own.
func writeValue[T any](ctx context.Context, db DB, f func(Tx) (T, error)) (out T, err error) {
	err = db.Write(ctx, func(tx Tx) error {
		out, err = f(tx)
		return err
	})
	return out, err
}

// save runs f on a copy of *v in a transaction, and updates *v only after the commit.
func save[T any](ctx context.Context, db DB, v *T, f func(Tx, *T) error) error {
	var draft T
	err := db.Write(ctx, func(tx Tx) error {
		draft = *v
		return f(tx, &draft)
	})
	if err == nil {
		*v = draft
	}
	return err
}

// scalar queries a single value. If there is no row, the error names what is missing.
func scalar[T any](tx Tx, what, sql string, args ...any) (v T, err error) {
	found := false
	if err = tx.Query(sql, args, []any{&v}, func() { found = true }); err == nil && !found {
		err = notFound(what)
	}
	return v, err
}

// readScalar is scalar in a snapshot of its own.
func readScalar[T any](ctx context.Context, db DB, what, sql string, args ...any) (T, error) {
	return readValue(ctx, db, func(tx Tx) (T, error) { return scalar[T](tx, what, sql, args...) })
}

// orEmpty replaces nil, which is stored as NULL, with an empty slice.
func orEmpty(b []byte) []byte { return append([]byte{}, b...) }
