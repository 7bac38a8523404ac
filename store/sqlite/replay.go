package sqlite

import (
	"context"
	"math"
	"strings"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// Replay implements storage.Replays: all events are queued, or none.
func (s *Store) Replay(_ context.Context, endpoint int64, events []int64, a *surehook.AuditEntry) ([]storage.ReplayResult, error) {
	return s.replay(endpoint, events, true, a)
}

// ReplayInBulk implements storage.Replays.
func (s *Store) ReplayInBulk(_ context.Context, endpoint int64, events []int64, a *surehook.AuditEntry) ([]storage.ReplayResult, error) {
	return s.replay(endpoint, events, false, a)
}

func (s *Store) replay(endpoint int64, events []int64, named bool, a *surehook.AuditEntry) ([]storage.ReplayResult, error) {
	var out []storage.ReplayResult
	err := s.change(func(c *conn) error {
		out = make([]storage.ReplayResult, 0, len(events))
		if err := admin.RequireEndpoint(s.adminTx(c), endpoint); err != nil {
			return err
		}
		now := s.now()
		for _, event := range events {
			state, due, err := replayState(c, event, now)
			switch {
			case err != nil:
				return err
			case state == eventMissing:
				return notFound("event")
			case state == eventErased:
				return surehook.Errorf(surehook.Conflict, "the event's data was erased")
			case state == eventCanceled:
				return storage.ErrCanceled
			}
			if canceled, err := s.adminTx(c).staysCanceled(event, endpoint, named); err != nil {
				return err
			} else if canceled {
				continue
			}
			queued, err := s.requeue(c, event, endpoint, due, false)
			if err != nil {
				return err
			}
			out = append(out, storage.ReplayResult{EventKey: event, InProgress: !queued})
		}
		return admin.Audit(s.adminTx(c), a)
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// What can become of an event that is to be replayed.
const (
	eventMissing = iota // also webhook.test, which is never sent again
	eventErased
	eventThere
	eventCanceled
)

// replayState also returns when a delivery of the event is due if it is queued now.
func replayState(c *conn, event int64, now time.Time) (state int64, due time.Time, err error) {
	_, err = c.one(`SELECT CASE WHEN type = 'webhook.test' THEN 0 WHEN data IS NULL THEN 1 WHEN canceled_at > 0 THEN 3 ELSE 2 END, max(deliver_at, ?)
		FROM events WHERE key = ?`, []any{now, event}, func(st *sqlite3.Stmt) error {
		state = st.ColumnInt64(0)
		due = at(st.ColumnInt64(1))
		return nil
	})
	return state, due, err
}

// requeue starts a new run of a delivery. It tells false, and
// changes nothing, when an attempt is being made right now.
func (s *Store) requeue(c *conn, event, endpoint int64, due time.Time, manual bool) (bool, error) {
	owned := false
	found, err := c.one(`SELECT owner IS NOT NULL FROM pending WHERE event_key = ? AND endpoint_key = ?`, []any{event, endpoint}, func(st *sqlite3.Stmt) error {
		owned = st.ColumnBool(0)
		return nil
	})
	switch {
	case err != nil || owned:
		return false, err
	case found:
		_, err = c.exec(`UPDATE pending SET due = min(due, ?), `+row.Requeued(manual)+`, inbox = NULL, number = NULL WHERE event_key = ? AND endpoint_key = ? AND owner IS NULL`, due, event, endpoint)
		return err == nil, err
	}
	attempt, err := c.int64(`SELECT ifnull(max(number), 0) FROM attempts WHERE event_key = ? AND endpoint_key = ?`, event, endpoint)
	if err != nil {
		return false, err
	}
	if _, err := c.exec(`DELETE FROM dead_letters WHERE event_key = ? AND endpoint_key = ?`, event, endpoint); err != nil {
		return false, err
	}
	order, sequence, err := s.place(c, event, endpoint)
	if err != nil {
		return false, err
	}
	_, err = c.exec(`INSERT INTO pending (event_key, endpoint_key, id, attempt, first_attempt, due, order_key, sequence, replayed) VALUES (?,?,?,?,?,?,nullif(?,0),?,1)`,
		event, endpoint, s.keys.take(1), attempt, attempt+1, due, order, sequence)
	single := manual && !due.After(s.now()) // see row.SingleAttempt
	if err == nil && single {
		_, err = c.exec(`UPDATE pending SET `+row.SingleAttempt+` WHERE event_key = ? AND endpoint_key = ?`, event, endpoint)
	}
	return err == nil, err
}

// place gives an event's place in its owner's sequence, where the endpoint is
// ordered: a replayed event has its old one, before what waits behind it.
func (s *Store) place(c *conn, event, endpoint int64) (order, sequence int64, err error) {
	found, err := c.one(`SELECT e.tenant, e.owner, e.sequence FROM endpoints w, events e WHERE w.key = ? AND w.ordered = 1 AND e.key = ?`,
		[]any{endpoint, event}, func(st *sqlite3.Stmt) error {
			if sequence = st.ColumnInt64(2); sequence != 0 { // else it is older than sequences
				order = row.OrderKey(st.ColumnText(0), st.ColumnText(1))
			}
			return nil
		})
	if found && order != 0 {
		s.sequenced(endpoint)
	}
	return order, sequence, err
}

// replayChunk bounds the keys that one snapshot looks through, so that a search
// with few hits ends in time and holds no snapshot for long.
const replayChunk = 1 << 20

// chunkFor returns the range of keys for one snapshot. An endpoint's pending deliveries and
// dead letters need no bound: an index finds them, and nearly all of them match. In chunks,
// finding none would take longer with every key that the store has ever assigned.
func chunkFor(status string) int64 {
	if status == storage.StatusPending || status == storage.StatusDeadLetter || status == storage.StatusUnavailable {
		return math.MaxInt64
	}
	return replayChunk
}

// replayableBy finds events of an endpoint by status. Parameters are those of
// cutoff, the endpoint (4), the keys' bounds (5 and 6), the times' (7 and 8), and the
// limit (9). Each walks one table in the order of its events.
var replayableBy = map[string]string{
	"":       replayable(fromEvents, `e.key`, `?4 = ?4`),
	"missed": replayable(fromEvents, `e.key`, facts.Missed()),
	"dead": died(` FROM dead_letters d INDEXED BY dead_letters_delivery CROSS JOIN events e ON e.key = d.event_key`, `d`, ``) +
		` UNION ALL ` + died(` FROM pending p CROSS JOIN events e ON e.key = p.event_key`, `p`, ` AND p.first_attempt > 1`) + ` ORDER BY 1 LIMIT ?9`,
	"failed":    replayable(` FROM pending p CROSS JOIN events e ON e.key = p.event_key`, `p.event_key`, `p.endpoint_key = ?4 AND `+facts.Retrying()),
	"succeeded": replayable(fromEvents, `e.key`, facts.Succeeded()),

	storage.StatusPending: replayable(` FROM pending p INDEXED BY pending_endpoint CROSS JOIN events e ON e.key = p.event_key`, `p.event_key`,
		`p.endpoint_key = ?4 AND p.first_attempt >= 0`),
	storage.StatusDeadLetter: replayable(` FROM dead_letters d INDEXED BY dead_letters_delivery CROSS JOIN events e ON e.key = d.event_key`, `d.event_key`,
		`d.endpoint_key = ?4 AND `+facts.NeverSucceeded()),
	storage.StatusUnsent: replayable(fromEvents, `e.key`, facts.Unsent()),
	storage.StatusUnavailable: `SELECT ` + eventColumns + eventsIn(` FROM dead_letters d INDEXED BY dead_letters_delivery CROSS JOIN events e ON e.key = d.event_key`, `d.event_key`,
		`d.endpoint_key = ?4 AND NOT (`+available+`) AND `+facts.NeverSucceeded()) + ` ORDER BY d.event_key LIMIT ?9`,
}

const fromEvents = ` FROM events e`

// oddBy finds likewise, of those statuses that ask every event, the events that
// occurred long before or after they were accepted.
var oddBy = map[string]string{
	"":          replayable(fromOdd, `e.key`, `?4 = ?4`+odd),
	"missed":    replayable(fromOdd, `e.key`, facts.Missed()+odd),
	"succeeded": replayable(fromOdd, `e.key`, facts.Succeeded()+odd),

	storage.StatusUnsent: replayable(fromOdd, `e.key`, facts.Unsent()+odd),
}

const (
	fromOdd = ` FROM events e INDEXED BY events_odd`
	odd     = ` AND abs(e.occurred_at - e.created_at) > 3600000` // as the index has it
	oddness = time.Hour
)

func replayable(from, key, cond string) string {
	return `SELECT ` + eventColumns + replayableIn(from, key, cond) + ` ORDER BY ` + key + ` LIMIT ?9`
}

// available matches an event e that can be sent again.
const available = row.WindowStart + ` >= ` + cutoff + ` AND ` + row.ReplayableSQL

func replayableIn(from, key, cond string) string {
	return eventsIn(from, key, cond+` AND `+available)
}

func eventsIn(from, key, cond string) string {
	return from + ` LEFT JOIN tenants t ON t.id = e.tenant WHERE ` + key + ` > ?5 AND ` + key + ` <= ?6 AND ` + cond + `
		AND e.occurred_at >= ?7 AND e.occurred_at < ?8
		AND NOT EXISTS (SELECT 1 FROM cancellations c WHERE c.event_key = e.key AND c.endpoint_key = ?4)` + row.EventScope
}

// died finds deliveries that died and never succeeded, by way of the rows of a
// table: dead letters, and those that are on their way again.
func died(from, row, cond string) string {
	return `SELECT ` + strings.Replace(eventColumns, `e.key`, row+`.event_key`, 1) +
		replayableIn(from, row+`.event_key`, row+`.endpoint_key = ?4 AND `+facts.Dead()+cond)
}

// facts describes the event e at the endpoint ?4.
var facts = row.DeliveryFacts{
	HasAttempt: func(condition string) string {
		return `EXISTS (SELECT 1 FROM attempts x WHERE x.event_key = e.key AND x.endpoint_key = ?4 AND x.` + condition + ` AND x.` + row.Decisive + `)`
	},
	LatestStatus: `(SELECT x.status FROM attempts x WHERE x.event_key = e.key AND x.endpoint_key = ?4 AND x.` + row.Decisive + ` ORDER BY +x.key DESC LIMIT 1)`,
	Pending:      `EXISTS (SELECT 1 FROM pending y WHERE y.event_key = e.key AND y.endpoint_key = ?4)`,
}

// Replayable implements storage.Replays.
func (s *Store) Replayable(ctx context.Context, endpoint int64, f storage.ReplayFilter, after int64, limit int) ([]*surehook.Event, error) {
	sql, ok := replayableBy[f.Status]
	if !ok {
		return nil, surehook.Invalid("status", "must be missed, dead, failed or succeeded")
	}
	low, high, newest, err := s.replayRange(ctx, endpoint, f)
	if err != nil {
		return nil, err
	}
	now := at(min(millis(s.now()), row.WindowTime(f)))
	read := func(step admin.ReplayStep) (found []*surehook.Event, end int64, err error) {
		end = step.UpTo
		if !step.Outliers {
			end = step.After + min(chunkFor(f.Status), step.UpTo-step.After)
		}
		args := append(windowArgs(now, f.Window), endpoint, step.After, end, step.Since, step.Until, step.Limit)
		scoped, args := row.InScope(row.InWindow(step.SQL, f.Window), args, "?", surehook.Viewer{Tenant: f.Tenant, Partner: f.Partner})
		err = s.read(ctx, func(c *conn) error {
			return c.each(scoped, args, func(st *sqlite3.Stmt) error {
				found = append(found, scanEvent(st, 0))
				return nil
			})
		})
		return found, end, err
	}
	return admin.ReplaySearch{SQL: sql, OutlierSQL: oddBy[f.Status], Low: low, High: high, Newest: newest, Read: read}.Run(f, after, limit)
}

// replayRange bounds the keys of those events of a window that were accepted about
// when they occurred, low ≤ key ≤ high, and gives the newest key of all.
func (s *Store) replayRange(ctx context.Context, endpoint int64, f storage.ReplayFilter) (low, high, newest int64, err error) {
	since, until := row.SearchFrom(f), f.Until
	if !since.IsZero() {
		since = since.Add(-oddness - keySlack)
	}
	if !until.IsZero() {
		until = until.Add(oddness + keySlack)
	}
	err = s.read(ctx, func(c *conn) error {
		keys, err := s.keysOfTimes(c, since, until)
		if err != nil {
			return err
		}
		if low, high, err = withDisabledPeriods(c, endpoint, f, keys.Low, keys.High); err != nil {
			return err
		}
		newest, err = c.int64(`SELECT ifnull(max(key), 0) FROM events`)
		high = min(high-1, newest)
		return err
	})
	return low, high, newest, err
}

// withDisabledPeriods widens low ≤ key < high, so that a search for undelivered events
// includes the disabled periods in its time range. keysOfTimes bisects by time, and can
// miss them after the clock has been set back.
func withDisabledPeriods(c *conn, endpoint int64, f storage.ReplayFilter, low, high int64) (int64, int64, error) {
	switch f.Status {
	case storage.StatusUnsent: // the caller has the keys
		return 0, math.MaxInt64, nil
	case "missed":
		first, err := c.int64(`SELECT min(ifnull(min(after_key), ?3), ?3) FROM disabled_periods
			WHERE endpoint_key = ?1 AND recovered_at = 0 AND (ended_at = 0 OR ended_at >= ?2)`, endpoint, row.SearchFrom(f), low)
		return first, high, err
	}
	return low, high, nil
}
