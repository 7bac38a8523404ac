package admin

import (
	"context"
	"math"
	"time"
)

// HistoryTx is a snapshot for reading events, attempts and deliveries.
//
// PostgreSQL plans and locks every daily partition that a statement's constants do not
// rule out. A statement may therefore read events or attempts only within a range from
// Walk, or through QueryByEvent.
type HistoryTx interface {
	Tx
	// Keys returns a range that holds every row created from since until before until.
	// A zero time is no bound.
	Keys(since, until time.Time) (KeyRange, error)
	// Walk calls f with consecutive parts of a range until f reports that it is done.
	Walk(keys KeyRange, ascending bool, f func(KeyRange) (done bool, err error)) error
	// Partitions divides a part from Walk into its partitions, in ascending order.
	Partitions(part KeyRange) []KeyRange
	// QueryByEvent is Query for rows that belong to some events. They come in any order.
	QueryByEvent(l Lookup, dest []any, visit func()) error
	// QueryLatest is Query for the latest attempt a of each endpoint that matches where.
	QueryLatest(columns string, endpoints []int64, where Query, dest []any, visit func()) error
	// NewestAttempts returns a FROM item a with those of each endpoint's n newest attempts in a range
	// that statistics count. It has the columns endpoint_key, status and created_at, and adds its arguments to q.
	NewestAttempts(q *Query, endpoints []int64, keys KeyRange, n int) string
	// Highest returns the n highest distinct values in a range that an index has for some endpoints.
	Highest(index EndpointIndex, endpoints []int64, keys KeyRange, n int) ([]int64, error)
	// LowestAttemptKeys visits the keys of each endpoint's n first attempts in a range.
	LowestAttemptKeys(endpoints []int64, keys KeyRange, n int, visit func(endpoint, key int64)) error
	// Payloads reads the data of events in the given order, until it has maxBytes.
	Payloads(events []int64, maxBytes int) (map[int64][]byte, error)
}

// KeyRange is the keys from Low up to, but not including, High.
type KeyRange struct{ Low, High int64 }

// AllKeys holds every key.
var AllKeys = KeyRange{0, math.MaxInt64}

// below returns the part of r below a cursor, or all of r if the cursor is 0.
func (r KeyRange) below(cursor int64) KeyRange {
	if cursor > 0 {
		r.High = min(r.High, cursor)
	}
	return r
}

// Lookup selects the rows of a table that belong to some events.
type Lookup struct {
	Table   string // events, which has the alias e; any other table has the alias x
	Events  []int64
	Where   Query
	Columns string // empty: select the key of each event that has a row, at least once
}

// From returns the table with its alias, and the column that holds the event's key.
func (l Lookup) From() (table, eventKey string) {
	if l.Table == "events" {
		return `surehook.events e`, `e.key`
	}
	return `surehook.` + l.Table + ` x`, `x.event_key`
}

// EndpointIndex is an index on (endpoint_key, Column).
type EndpointIndex struct {
	Table, Name, Column string
	Condition           string // that a query must state to use the index
}

var (
	pendingEvents  = EndpointIndex{"pending", "pending_endpoint", "event_key", usePendingEndpoint}
	deadEvents     = EndpointIndex{"dead_letters", "dead_letters_delivery", "event_key", "true"}
	canceledEvents = EndpointIndex{"cancellations", "cancellations_endpoint", "event_key", "true"}
	deadLetterIDs  = EndpointIndex{"dead_letters", "dead_letters_endpoint", "key", "true"}
	replayJobs     = EndpointIndex{"replays", "replays_endpoint", "key", "true"}
)

// usePendingEndpoint is true of every pending row. It is the condition of the index
// pending_endpoint, so that the planner cannot choose that index for claims.
const usePendingEndpoint = `first_attempt >= 0`

// clockSlack is how far the order of keys may deviate from the order of times, because
// clocks can be set back.
const clockSlack = time.Hour

// keysAround is HistoryTx.Keys for a time range that is wider by slack on both sides.
func keysAround(tx HistoryTx, since, until time.Time, slack time.Duration) (KeyRange, error) {
	if !since.IsZero() {
		since = since.Add(-slack)
	}
	if !until.IsZero() {
		until = until.Add(slack)
	}
	return tx.Keys(since, until)
}

// readHistory runs f in a snapshot of its own.
func readHistory[T any](ctx context.Context, db DB, f func(HistoryTx) (T, error)) (out T, err error) {
	err = db.ReadHistory(ctx, func(tx HistoryTx) error {
		out, err = f(tx)
		return err
	})
	return out, err
}

// queryKeys runs a query for one column of keys.
func queryKeys(tx Tx, sql string, args ...any) ([]int64, error) {
	var key int64
	var keys []int64
	err := tx.Query(sql, args, []any{&key}, func() { keys = append(keys, key) })
	return keys, err
}

func keysOf[T any](rows []T, key func(T) int64) []int64 {
	keys := make([]int64, len(rows))
	for i, r := range rows {
		keys[i] = key(r)
	}
	return keys
}
