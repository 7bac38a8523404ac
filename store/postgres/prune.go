package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// ownDays are the tenants that say themselves how long their events are kept.
const ownDays = `(SELECT t.id FROM surehook.tenants t WHERE t.events_days > 0)`

// Prune implements storage.Retention by whole days: an event goes when its day
// is over and past. First its rows in the other tables go, in steps of limit;
// when nothing points into the day any more, its partitions are detached, beside
// everything that runs, and dropped. Another session can postpone that; see postponeDrop.
//
// A day that holds events of tenants with days of their own can't be dropped: its
// other events go one by one, and PruneTenant is left with the rest. See
// docs/adr/0010. Nor can a day with an event that was scheduled for a day that stays.
func (s *Store) Prune(ctx context.Context, r storage.PruneRequest) (storage.Pruned, error) {
	p := &pruning{PruneRequest: r, expired: row.Expired{}}
	events, more, err := s.pruneDays(ctx, p)
	return storage.Pruned{Events: events, More: more, Expired: p.expired}, err
}

func (s *Store) pruneDays(ctx context.Context, p *pruning) (int64, bool, error) {
	day := p.Before.UnixMilli() / dayMs // the first that stays
	s.days.advance(day)
	days, err := s.daysBefore(ctx, day)
	if err != nil {
		return 0, false, wrap(err)
	}
	if outdated, err := s.cutoffOutdated(ctx, s.pool, p.PruneRequest); err != nil || outdated {
		return 0, false, wrap(err)
	}
	var removed int64
	var held []int64
	for _, d := range days { // the oldest first, and one step of it
		if s.days.fresh(d) {
			continue
		}
		if d >= p.KeepFrom.UnixMilli()/dayMs && d <= p.KeepTo.UnixMilli()/dayMs {
			continue
		}
		n, more, err := s.pruneDay(ctx, p, d, day*dayMs)
		if postponed, ok := errors.AsType[*postponedError](err); ok {
			if err := s.postponeDrop(d, p.Before, "their tables are in use", postponed.blockers); err != nil {
				return n, false, err
			}
			removed = n
			held = nil // only one day is tracked at a time
			break
		}
		if errors.Is(err, errDayHeld) {
			held = append(held, d)
			continue
		}
		if s.droppedMeanwhile(ctx, d, err) {
			return n, false, nil
		}
		if err != nil || n > 0 || more {
			return n, more && err == nil, wrap(err)
		}
	}
	var n int64
	err = s.changeByIndex(ctx, func(ctx context.Context, tx pgx.Tx) (err error) {
		n, err = admin.DropRefused(s.adminTx(ctx, tx), p.Before, p.Limit, `(tenant = '' OR tenant NOT IN `+ownDays+`)`)
		return err
	})
	if err == nil && len(held) > 0 {
		err = s.postponeDrop(held[0], p.Before, "some of their deliveries are still locked or claimed", nil)
	}
	return removed + n, err == nil && n == int64(p.Limit), err
}

// errDayHeld means that a step could remove nothing, because of pending deliveries that are claimed or locked.
var errDayHeld = errors.New("pending deliveries hold the day")

// droppedMeanwhile reports whether a step failed because another node has dropped a partition of its day.
func (s *Store) droppedMeanwhile(ctx context.Context, day int64, err error) bool {
	if sqlState(err) != undefinedTable {
		return false
	}
	return slices.ContainsFunc(partitioned, func(table string) bool {
		there, err := s.hasDay(ctx, s.pool, table, day)
		return err == nil && !there
	})
}

// pruneDay makes one step of a day. more: another one would find something to do.
// Events with a DeliverAt from keepFrom on stay.
func (s *Store) pruneDay(ctx context.Context, p *pruning, day, keepFrom int64) (n int64, more bool, err error) {
	var keep map[string]bool
	began := s.days.began()
	if err := s.again(ctx, func() (err error) { // another node may be dropping the day
		keep, err = s.kept(ctx, day, keepFrom)
		return err
	}); err != nil {
		return 0, false, err
	}
	n, more, over, err := s.pruneRows(ctx, p, day, keepFrom, keep, began)
	if err != nil || more {
		return n, more, err
	}
	if !over {
		return 0, false, errDayHeld
	}
	for _, table := range partitioned {
		if !keep[table] {
			if err := s.dropDay(ctx, table, day); err != nil {
				return n, false, err
			}
		}
	}
	s.days.over(day, keep["events"] || keep["attempts"], began)
	// The caller rests after each step. A day without events does not end the step.
	return n, n > 0, nil
}

// days is what is remembered of the days that are over: how far their rows were
// looked at, so that no step reads again what earlier ones left, and of which
// only what tenants keep for longer is left: there is nothing to be done about
// those for a while.
type days struct {
	mu     sync.Mutex
	at     map[partition][3]int64
	kept   map[int64]time.Time
	forgot int64 // times all of that was

	first atomic.Int64 // the first day that stayed in the last step

	postponed atomic.Pointer[postponement]
}

// advance starts over when the first day that stays changes, because scheduled events
// that earlier steps passed over may have expired.
func (d *days) advance(first int64) {
	if d.first.Swap(first) != first {
		d.forget()
	}
}

const keptLook = time.Hour // a tenant's days may be others then

func (d *days) fresh(day int64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return time.Since(d.kept[day]) < keptLook
}

// began is to be asked before a step, whose findings reach and over take only if
// nothing was forgotten since.
func (d *days) began() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.forgot
}

// over notes that a day was looked through.
func (d *days) over(day int64, kept bool, began int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if began != d.forgot {
		return
	}
	for _, table := range partitioned {
		delete(d.at, partition{table, day})
	}
	if kept {
		if d.kept == nil {
			d.kept = make(map[int64]time.Time)
		}
		d.kept[day] = time.Now()
	}
}

// reached is the key of the last row of p that was looked at.
func (d *days) reached(p partition) [3]int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.at[p]
}

func (d *days) reach(p partition, key [3]int64, began int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if began != d.forgot {
		return
	}
	if d.at == nil {
		d.at = make(map[partition][3]int64)
	}
	d.at[p] = key
}

func (d *days) forget() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.at, d.kept = nil, nil
	d.forgot++
}

// kept tells which of a day's partitions hold something that tenants keep for
// longer: events, and attempts of such events, also of days before. Scheduled events
// keep their partition too; their attempts are in later ones.
func (s *Store) kept(ctx context.Context, day, keepFrom int64) (map[string]bool, error) {
	out := make(map[string]bool)
	for table, what := range map[string]string{
		"events":   `SELECT 1 FROM surehook.%s e WHERE e.tenant = t.id AND e.tenant <> '' AND e.key < $1 LIMIT 1`,
		"attempts": `SELECT 1 FROM surehook.events e JOIN surehook.%s a ON a.event_key = e.key WHERE e.tenant = t.id AND e.tenant <> '' AND e.key < $1 LIMIT 1`,
	} {
		there, err := s.hasDay(ctx, s.pool, table, day)
		if err != nil {
			return out, err
		}
		var kept bool
		if there {
			kept, err = s.checkSlowly(ctx, fmt.Sprintf(`SELECT EXISTS (SELECT 1 FROM surehook.tenants t CROSS JOIN LATERAL (`+what+`) x WHERE t.events_days > 0)`,
				partition{table, day}.name()), keyAt((day+1)*dayMs))
		}
		if err != nil {
			return out, err
		}
		out[table] = kept
	}
	if out["events"] {
		return out, nil
	}
	var err error
	out["events"], err = s.hasScheduled(ctx, day, keepFrom)
	return out, err
}

// hasScheduled reports whether a day has an event with a DeliverAt from keepFrom on.
func (s *Store) hasScheduled(ctx context.Context, day, keepFrom int64) (bool, error) {
	there, err := s.hasDay(ctx, s.pool, "events", day)
	if err != nil {
		return false, err
	}
	if !there {
		return false, nil
	}
	return s.checkSlowly(ctx, fmt.Sprintf(`SELECT coalesce(max(deliver_at), 0) >= $1 FROM surehook.%s WHERE deliver_at > 0`,
		partition{"events", day}.name()), keepFrom)
}

// checkSlowly evaluates a condition without a time limit, because it may read a whole day.
func (s *Store) checkSlowly(ctx context.Context, sql string, args ...any) (holds bool, err error) {
	err = pgx.BeginTxFunc(ctx, s.pool, pgx.TxOptions{BeginQuery: beginEach}, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, s.q(sql), args...).Scan(&holds)
	})
	return holds, err
}

// daysBefore lists the days before one that have partitions, or what is left of
// them, oldest first.
func (s *Store) daysBefore(ctx context.Context, day int64) ([]int64, error) {
	names, err := collect(ctx, s.pool, pgx.RowTo[string], `SELECT c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
		WHERE n.nspname = $1 AND c.relkind = 'r'`, s.opt.Schema)
	if err != nil {
		return nil, err
	}
	var out []int64
	for _, name := range names {
		table, date, _ := strings.Cut(name, "_")
		at, err := time.Parse("20060102", date)
		if err != nil || !slices.Contains(partitioned, table) {
			continue
		}
		if d := at.UnixMilli() / dayMs; d < day && !slices.Contains(out, d) {
			out = append(out, d)
		}
	}
	slices.Sort(out)
	return out, nil
}

// notKept is a row x of an event that no tenant keeps for longer: the keys of a
// day are $1 and $2, and events with a DeliverAt from $3 on stay.
const notKept = `x.event_key >= $1 AND x.event_key < $2 AND NOT EXISTS (SELECT 1 FROM surehook.events e
	WHERE e.key = x.event_key AND (e.deliver_at >= $3 OR e.tenant <> '' AND e.tenant IN ` + ownDays + `) OFFSET 0)`

// pendingNotKept is notKept for pending rows. Its first condition saves reading the events that are still scheduled.
var pendingNotKept = `NOT ` + row.ScheduledAfter(`(SELECT greatest(surehook.clock(), $3))`) + ` AND ` + notKept

// pruneRows removes some of what points to a day's events from the tables that
// have no days, and from those that do where the day is kept. more: another step
// would find something; over: nothing is left. While a row is held, neither is true,
// and its event keeps its id.
func (s *Store) pruneRows(ctx context.Context, call *pruning, day, keepFrom int64, keep map[string]bool, began int64) (n int64, more, over bool, err error) {
	limit := call.Limit
	from, below := keyAt(day*dayMs), keyAt((day+1)*dayMs)
	events, attempts := partition{"events", day}, partition{"attempts", day}
	reached := map[partition][3]int64{events: s.days.reached(events), attempts: s.days.reached(attempts)}
	looked := make(map[partition][3]int64)
	err = s.expiring(ctx, call, func(ctx context.Context, tx pgx.Tx, step *expiryStep) error {
		n, more, over = 0, false, false
		ended, err := s.pruneDeliveries(ctx, tx, step, admin.KeyRange{Low: from, High: below}, keepFrom, limit)
		if err != nil {
			return err
		}
		letters, err := tx.Exec(ctx, s.q(`DELETE FROM surehook.dead_letters WHERE ctid = ANY(ARRAY(
			SELECT x.ctid FROM surehook.dead_letters x WHERE `+notKept+` ORDER BY x.event_key LIMIT $4 FOR UPDATE SKIP LOCKED))`), from, below, keepFrom, limit)
		if err != nil {
			return err
		}
		canceled, err := tx.Exec(ctx, s.q(`DELETE FROM surehook.cancellations WHERE ctid = ANY(ARRAY(
			SELECT x.ctid FROM surehook.cancellations x WHERE `+notKept+` ORDER BY x.event_key LIMIT $4 FOR UPDATE SKIP LOCKED))`), from, below, keepFrom, limit)
		if err != nil {
			return err
		}
		more = ended == limit || letters.RowsAffected() == int64(limit) || canceled.RowsAffected() == int64(limit)
		var pending bool
		if err := tx.QueryRow(ctx, s.q(`SELECT EXISTS (SELECT 1 FROM surehook.pending x WHERE `+pendingNotKept+`)`), from, below, keepFrom).Scan(&pending); err != nil || pending {
			return err
		}
		there, err := s.hasDay(ctx, tx, "events", day)
		if err != nil {
			return err
		}
		if there {
			gone, last, rows, err := s.pruneEvents(ctx, tx, events, reached[events][0], keepFrom, limit, keep["events"])
			if err != nil {
				return err
			}
			n, looked[events], more = gone, [3]int64{last}, more || rows == limit
		}
		if keep["attempts"] && !more {
			last, rows, err := s.pruneAttempts(ctx, tx, attempts, reached[attempts], limit)
			if err != nil {
				return err
			}
			looked[attempts], more = last, rows == limit
		}
		over = !more
		return nil
	})
	if err == nil {
		for p, key := range looked {
			s.days.reach(p, key, began)
		}
	}
	return n, more, over, err
}

// pruneEvents looks at some of a day's events, from a key on. It removes their
// ids, and where the day is kept the events as well: those that no tenant keeps
// for longer. It tells how many went, and of the rows it looked at how many they
// were and the last one's key.
func (s *Store) pruneEvents(ctx context.Context, tx pgx.Tx, p partition, after, keepFrom int64, limit int, kept bool) (n, last int64, rows int, err error) {
	// By way of the day's events: the ids have no index by key.
	type seen struct {
		Key  int64
		ID   string
		Goes bool
	}
	all, err := collect(ctx, tx, pgx.RowToStructByPos[seen], s.q(fmt.Sprintf(`SELECT x.key, CASE WHEN x.alias <> '' THEN x.id || ' ' || x.tenant ELSE x.id END,
		x.tenant = '' OR x.tenant NOT IN %s FROM surehook.%s x WHERE x.key > $1 AND x.deliver_at < $3 ORDER BY x.key LIMIT $2`, ownDays, p.name())), after, limit, keepFrom)
	if err != nil || len(all) == 0 {
		return 0, after, 0, err
	}
	last = all[len(all)-1].Key
	var keys []int64
	ids := make([]string, len(all))
	for i, x := range all {
		ids[i] = x.ID
		if x.Goes {
			keys = append(keys, x.Key)
		}
	}
	if kept {
		n, err = s.pruneKeys(ctx, tx, keys)
		return n, last, len(all), err
	}
	if _, err := tx.Exec(ctx, s.q(pruneMessageKeys), keys, after); err != nil {
		return 0, after, 0, err
	}
	// An id may be a later event's by now.
	gone, err := tx.Exec(ctx, s.q(`DELETE FROM surehook.event_keys WHERE id = ANY($1) AND key <= $2`), ids, last)
	return gone.RowsAffected(), last, len(all), err
}

// pruneAttempts looks at some of the attempts of a day that is kept, and removes
// those whose events are gone.
func (s *Store) pruneAttempts(ctx context.Context, tx pgx.Tx, p partition, after [3]int64, limit int) (last [3]int64, rows int, err error) {
	last = after
	var keys [3][]int64
	var goes bool
	if err := s.adminTx(ctx, tx).Query(fmt.Sprintf(`SELECT x.event_key, x.endpoint_key, x.key, NOT EXISTS (SELECT 1 FROM surehook.events e WHERE e.key = x.event_key OFFSET 0)
		FROM surehook.%s x WHERE (x.event_key, x.endpoint_key, x.key) > ($1, $2, $3) ORDER BY x.event_key, x.endpoint_key, x.key LIMIT $4`, p.name()),
		[]any{after[0], after[1], after[2], limit}, []any{&last[0], &last[1], &last[2], &goes}, func() {
			rows++
			for i := range keys {
				if goes {
					keys[i] = append(keys[i], last[i])
				}
			}
		}); err != nil || len(keys[0]) == 0 {
		return last, rows, err
	}
	_, err = tx.Exec(ctx, s.q(fmt.Sprintf(`DELETE FROM surehook.%s a USING unnest($1::bigint[], $2::bigint[], $3::bigint[]) x(event_key, endpoint_key, key)
		WHERE a.event_key = ANY(ARRAY[x.event_key]) AND a.endpoint_key + 0 = x.endpoint_key AND a.key + 0 = x.key`, p.name())), keys[0], keys[1], keys[2])
	return last, rows, err
}

// pruneKeys removes events with all that is theirs. Nothing is pending of them.
// The last attempt of an expired delivery stays until its own day is dropped.
func (s *Store) pruneKeys(ctx context.Context, tx pgx.Tx, keys []int64) (int64, error) {
	if len(keys) == 0 {
		return 0, nil
	}
	// A bound on the attempts' keys would skip earlier partitions, but admit the index by endpoint.
	for _, sql := range []string{deleteLetters, deleteCancellations, `DELETE FROM surehook.attempts WHERE event_key = ANY($1) AND NOT ` + admin.OutlastsEvent} {
		if _, err := tx.Exec(ctx, s.q(sql), keys); err != nil {
			return 0, err
		}
	}
	for _, sql := range []string{
		`DELETE FROM surehook.event_keys k USING surehook.events e WHERE e.key = ANY($1) AND e.key >= $2
			AND k.id = ANY(ARRAY[e.id, e.id || ' ' || e.tenant]) AND k.key = e.key`,
		pruneMessageKeys,
	} {
		if _, err := tx.Exec(ctx, s.q(sql), keys, keys[0]-hourOfKeys); err != nil {
			return 0, err
		}
	}
	gone, err := tx.Exec(ctx, s.q(`DELETE FROM surehook.events WHERE key = ANY($1)`), keys)
	return gone.RowsAffected(), err
}

// PruneTenant implements storage.Retention. The attempts that say why deliveries
// ended stay until their day is dropped.
func (s *Store) PruneTenant(ctx context.Context, tenant string, r storage.PruneRequest) (storage.Pruned, error) {
	p := &pruning{PruneRequest: r, expired: row.Expired{}}
	var n int64
	var more bool
	err := s.expiring(ctx, p, func(ctx context.Context, tx pgx.Tx, step *expiryStep) (err error) {
		if n, more, err = s.pruneOfTenant(ctx, tx, step, tenant, r); err != nil || more {
			return err
		}
		given, err := admin.DropRefused(s.adminTx(ctx, tx), r.Before, r.Limit, `tenant = $3 AND tenant <> ''`, tenant)
		n, more = n+given, given == int64(r.Limit)
		return err
	})
	return storage.Pruned{Events: n, More: more, Expired: p.expired}, err
}

func (s *Store) pruneOfTenant(ctx context.Context, tx pgx.Tx, step *expiryStep, tenant string, r storage.PruneRequest) (n int64, more bool, err error) {
	keys, err := collect(ctx, tx, pgx.RowTo[int64], s.q(`SELECT e.key FROM surehook.events e WHERE e.tenant = ANY(ARRAY[$1]) AND e.tenant <> '' AND e.key < $2 AND e.deliver_at < $4
		AND NOT EXISTS (SELECT 1 FROM surehook.pending p WHERE p.event_key = e.key AND p.owner IS NOT NULL OFFSET 0) ORDER BY e.tenant, e.key LIMIT $3`),
		tenant, timeKey(r.Before), r.Limit, millis(r.Before))
	if err != nil || len(keys) == 0 {
		return 0, false, err
	}
	if outdated, err := s.cutoffOutdated(ctx, tx, r); err != nil || outdated {
		return 0, false, err
	}
	rows, err := step.collect(ctx, tx, s.q(`SELECT event_key, endpoint_key, id, attempt, first_attempt, due FROM surehook.pending
		WHERE event_key = ANY($1) ORDER BY event_key, endpoint_key FOR UPDATE`), keys)
	if err != nil {
		return 0, false, err
	}
	var held bool // since we looked
	if err := tx.QueryRow(ctx, s.q(`SELECT EXISTS (SELECT 1 FROM surehook.pending WHERE event_key = ANY($1) AND owner IS NOT NULL)`), keys).Scan(&held); err != nil || held {
		return 0, held, err
	}
	if err := s.endExpired(ctx, tx, step, rows); err != nil {
		return 0, false, err
	}
	n, err = s.pruneKeys(ctx, tx, keys)
	return n, len(keys) == r.Limit, err
}

// pruneDeliveries ends free rows of events that go, with an attempt that says so.
func (s *Store) pruneDeliveries(ctx context.Context, tx pgx.Tx, step *expiryStep, keys admin.KeyRange, keepFrom int64, limit int) (int, error) {
	all, err := step.collect(ctx, tx, s.q(`SELECT x.event_key, x.endpoint_key, x.id, x.attempt, x.first_attempt, x.due FROM surehook.pending x
		WHERE x.owner IS NULL AND `+pendingNotKept+` ORDER BY x.event_key, x.endpoint_key LIMIT $4 FOR UPDATE SKIP LOCKED`), keys.Low, keys.High, keepFrom, limit)
	if err != nil || len(all) == 0 {
		return 0, err
	}
	return len(all), s.endExpired(ctx, tx, step, all)
}

func (s *Store) hasDay(ctx context.Context, tx querier, table string, day int64) (there bool, err error) {
	err = tx.QueryRow(ctx, `SELECT to_regclass($1) IS NOT NULL`, s.schema+"."+partition{table, day}.name()).Scan(&there)
	return there, err
}
