package postgres

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// Replay implements storage.Replays: all events are queued, or none.
func (s *Store) Replay(ctx context.Context, endpoint int64, events []int64, a *surehook.AuditEntry) ([]storage.ReplayResult, error) {
	return s.replay(ctx, endpoint, events, replayNamed, a)
}

// ReplayInBulk implements storage.Replays.
func (s *Store) ReplayInBulk(ctx context.Context, endpoint int64, events []int64, a *surehook.AuditEntry) ([]storage.ReplayResult, error) {
	return s.replay(ctx, endpoint, events, replayBulk, a)
}

// replayKind says how a replay has chosen its events.
type replayKind int

const (
	replayBulk   replayKind = iota // by a filter, so canceled deliveries are left out
	replayNamed                    // by their IDs
	replayManual                   // by an ID, for one extra attempt
)

func (s *Store) replay(ctx context.Context, endpoint int64, events []int64, kind replayKind, a *surehook.AuditEntry) ([]storage.ReplayResult, error) {
	var out []storage.ReplayResult
	err := s.change(ctx, func(ctx context.Context, tx pgx.Tx) error {
		if err := admin.RequireEndpoint(s.adminTx(ctx, tx), endpoint); err != nil {
			return err
		}
		found, err := s.replayEvents(ctx, tx, events)
		if err != nil {
			return err
		}
		for _, event := range events {
			switch e, ok := found[event]; {
			case !ok:
				return notFound("event")
			case e.erased:
				return conflict("the event's data was erased")
			case e.canceled:
				return storage.ErrCanceled
			}
		}
		now, err := s.now(ctx, tx)
		if err != nil {
			return err
		}
		held, err := s.requeue(ctx, tx, endpoint, found, now, kind)
		if err != nil {
			return err
		}
		out = make([]storage.ReplayResult, 0, len(events))
		for _, event := range events {
			if _, ok := found[event]; ok {
				out = append(out, storage.ReplayResult{EventKey: event, InProgress: held[event]})
			}
		}
		return s.putAudit(ctx, tx, now, a)
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// AdvanceReplay implements storage.Replays.
func (s *Store) AdvanceReplay(ctx context.Context, step storage.ReplayStep) (*surehook.Replay, error) {
	job, err := s.sharedMethods.AdvanceReplay(ctx, step)
	if err != nil {
		return nil, err
	}
	if len(step.Events) > 0 && storage.SendsUndelivered(job.Status) { // other jobs make parked rows due
		s.resumeSequences(ctx, job.EndpointKey, step.Events)
	}
	return job, nil
}

// replayEvent is an event that is to be replayed.
type replayEvent struct {
	erased          bool
	canceled        bool
	deliverAt       int64
	size            int32
	order, sequence int64 // in its owner's sequence; 0: none
}

func (e replayEvent) deliverable() bool { return !e.erased && !e.canceled }

// replayEvents finds those of the events that can be replayed, and erased and canceled ones.
// A webhook.test is never sent again.
func (s *Store) replayEvents(ctx context.Context, tx pgx.Tx, events []int64) (map[int64]replayEvent, error) {
	out := make(map[int64]replayEvent, len(events))
	var key int64
	var tenant, owner string
	var e replayEvent
	var scheduled []int64
	err := s.adminTx(ctx, tx).Query(`SELECT key, data IS NULL, `+eventDataSize+` + octet_length(headers), tenant, owner, sequence, deliver_at FROM surehook.events e
		WHERE key = ANY($1) AND type <> 'webhook.test'`,
		[]any{events}, []any{&key, &e.erased, &e.size, &tenant, &owner, &e.sequence, &e.deliverAt}, func() {
			if e.order = 0; e.sequence != 0 { // else it is older than sequences, and was moved here
				e.order = row.OrderKey(tenant, owner)
			}
			out[key] = e
			if e.deliverAt != 0 {
				scheduled = append(scheduled, key)
			}
		})
	if err != nil {
		return nil, err
	}
	return out, s.lockScheduled(ctx, tx, scheduled, out)
}

// lockScheduled marks the canceled events in found. A cancellation of any other waits
// until tx ends, and then removes the deliveries that tx has added.
func (s *Store) lockScheduled(ctx context.Context, tx pgx.Tx, events []int64, found map[int64]replayEvent) error {
	if len(events) == 0 {
		return nil
	}
	var key int64
	var canceled bool
	return s.adminTx(ctx, tx).Query(`SELECT key, canceled_at > 0 FROM surehook.events WHERE key = ANY($1) ORDER BY key FOR KEY SHARE`,
		[]any{events}, []any{&key, &canceled}, func() {
			e := found[key]
			e.canceled = canceled
			found[key] = e
		})
}

// deliveryTimes returns the column of the events' DeliverAt; see appendRare.
func deliveryTimes(events []int64, found map[int64]replayEvent) (column []int64) {
	for i, event := range events {
		column = appendRare(column, i, found[event].deliverAt)
	}
	return column
}

// requeueNew makes rows for deliveries that have none, and takes their dead
// letters away: endpoint, due, events, ids, sizes, the lowest key of their
// attempts, order keys, sequences, delivery times. The rows go on where the attempts ended.
const requeueNew = `WITH a AS (
	SELECT event_key, max(number) AS number FROM surehook.attempts
	WHERE endpoint_key = $1 AND event_key = ANY($3) AND key >= $6 GROUP BY event_key
), n AS (
	INSERT INTO surehook.pending (event_key, endpoint_key, id, due, attempt, first_attempt, size, order_key, sequence, replayed)
	SELECT x.event_key, $1, x.id, greatest($2::bigint, x.deliver_at), coalesce(a.number, 0), coalesce(a.number, 0) + 1, x.size, nullif(x.order_key, 0), x.sequence, 1
	FROM unnest($3::bigint[], $4::bigint[], $5::int[], $7::bigint[], $8::bigint[], $9::bigint[]) x(event_key, id, size, order_key, sequence, deliver_at)
	LEFT JOIN a ON a.event_key = x.event_key
	ORDER BY x.event_key RETURNING event_key
) DELETE FROM surehook.dead_letters d USING n WHERE d.endpoint_key = $1 AND d.event_key = n.event_key`

// requeue starts new runs of deliveries, due at once unless their events are
// scheduled. It gives those of which an
// attempt is being made right now; for them it changes nothing. At an ordered
// endpoint a replayed event has its old place, before what waits behind it.
// It removes from found the canceled deliveries that it leaves out.
//
// Only one transaction at a time replays for an endpoint, so a delivery that has
// no row can't get one from elsewhere, and no two wait for each other. Whoever
// ends a row has it locked: the lock is waited for, and then the row is gone, its
// last attempt and its dead letter are there.
func (s *Store) requeue(ctx context.Context, tx pgx.Tx, endpoint int64, found map[int64]replayEvent, now int64, kind replayKind) (held map[int64]bool, err error) {
	manual := kind == replayManual
	events := slices.Sorted(maps.Keys(found))
	if len(events) == 0 {
		return nil, nil
	}
	if err := s.exclude(ctx, tx, row.ReplayLock(endpoint)); err != nil {
		return nil, err
	}
	held = make(map[int64]bool)
	var free []int64
	var event int64
	var owned bool
	if err := s.adminTx(ctx, tx).Query(`SELECT event_key, owner IS NOT NULL FROM surehook.pending
		WHERE endpoint_key = $1 AND event_key = ANY($2) ORDER BY event_key FOR NO KEY UPDATE`,
		[]any{endpoint, events}, []any{&event, &owned}, func() {
			if held[event] = owned; !owned {
				free = append(free, event)
			}
		}); err != nil {
		return nil, err
	}
	if len(free) > 0 {
		if _, err := tx.Exec(ctx, s.q(`UPDATE surehook.pending SET due = least(due, greatest($3::bigint, x.deliver_at)), `+row.Requeued(manual)+`, inbox = NULL, number = NULL
			FROM unnest($2::bigint[], $4::bigint[]) x(key, deliver_at) WHERE endpoint_key = $1 AND event_key = ANY($2) AND event_key = x.key`),
			endpoint, free, now, deliveryTimes(free, found)); err != nil {
			return nil, err
		}
	}
	fresh := slices.DeleteFunc(events, func(e int64) bool { _, ok := held[e]; return ok })
	fresh, canceled, err := s.adminTx(ctx, tx).withoutCanceled(endpoint, fresh, kind != replayBulk)
	if err != nil {
		return nil, err
	}
	for _, event := range canceled {
		delete(found, event)
	}
	if err := s.requeueFresh(ctx, tx, endpoint, fresh, found, now); err != nil {
		return nil, err
	}
	due := slices.DeleteFunc(slices.Clone(fresh), func(e int64) bool { return found[e].deliverAt > now }) // see row.SingleAttempt
	if manual && len(due) > 0 {
		if _, err := tx.Exec(ctx, s.q(`UPDATE surehook.pending SET `+row.SingleAttempt+` WHERE endpoint_key = $1 AND event_key = ANY($2)`), endpoint, due); err != nil {
			return nil, err
		}
	}
	if len(free)+len(fresh) > 0 { // other nodes may be the ones to send them
		_, err = tx.Exec(ctx, `SELECT pg_notify($1, $2)`, s.opt.Schema, "rows "+strconv.FormatInt(endpoint, 36))
	}
	return held, err
}

func (s *Store) requeueFresh(ctx context.Context, tx pgx.Tx, endpoint int64, events []int64, found map[int64]replayEvent, now int64) error {
	if len(events) == 0 {
		return nil
	}
	ids, err := s.ids.take(ctx, tx, len(events))
	if err != nil {
		return err
	}
	ordered, err := s.ordered(ctx, tx, endpoint)
	if err != nil {
		return err
	}
	size, orders, sequences := make([]int32, len(events)), make([]int64, len(events)), make([]int64, len(events))
	for i, event := range events {
		e := found[event]
		size[i], sequences[i] = e.size, e.sequence
		if ordered {
			orders[i] = e.order
		}
	}
	_, err = tx.Exec(ctx, s.q(requeueNew), endpoint, now, events, ids, size, events[0]-hourOfKeys, orders, sequences, deliveryTimes(events, found))
	return err
}

// replayChunk bounds the events that one snapshot looks through, so that a search
// with few hits ends in time and holds no snapshot for long.
const replayChunk = 20_000

// replayableBy finds events of an endpoint by status. Parameters are those of
// cutoff, the endpoint (3), the keys' bounds (4 and 5), the times' (6 and 7), the
// limit (8) and row.WindowTime (9). Each walks one table in the order of its events.
var replayableBy = map[string]string{
	"":       replayable(fromEvents, `e.key`, `$3::bigint IS NOT NULL`),
	"missed": replayable(fromEvents, `e.key`, facts.Missed()),
	// Dead letters, and those that are on their way again.
	"dead": `(` + replayable(` FROM surehook.dead_letters d`+eventOf(`d`), `d.event_key`, `d.endpoint_key = $3 AND `+facts.Dead()) + `) UNION ALL (` +
		replayable(` FROM surehook.pending p`+eventOf(`p`), `p.event_key`, `p.endpoint_key = $3 AND p.first_attempt > 1 AND `+facts.Dead()) + `) ORDER BY 1 LIMIT $8`,
	"failed": replayable(` FROM surehook.pending p`+eventOf(`p`), `p.event_key`,
		`p.endpoint_key = $3 AND p.attempt > 0 AND `+facts.Retrying()),
	"succeeded": replayable(` FROM (SELECT DISTINCT event_key FROM surehook.attempts WHERE endpoint_key = $3 AND event_key > $4 AND event_key <= $5
		AND key > $4 - `+keyHour+` AND `+row.IsSucceeded+` AND `+row.Decisive+`) x`+eventOf(`x`), `x.event_key`, `true`),

	storage.StatusPending:    replayable(` FROM surehook.pending p`+eventOf(`p`), `p.event_key`, `p.endpoint_key = $3 AND p.first_attempt >= 0`), // as the index has it
	storage.StatusDeadLetter: replayable(` FROM surehook.dead_letters d`+eventOf(`d`), `d.event_key`, `d.endpoint_key = $3 AND `+facts.NeverSucceeded()),
	storage.StatusUnsent:     replayable(fromEvents, `e.key`, facts.Unsent()),
	storage.StatusUnavailable: eventsIn(` FROM surehook.dead_letters d`+eventOf(`d`), `d.event_key`,
		`d.endpoint_key = $3 AND NOT (`+available+`) AND `+facts.NeverSucceeded()),
}

const fromEvents = ` FROM surehook.events e`

// oddBy finds likewise, of those statuses that ask every event, the events that
// occurred long before or after they were accepted.
var oddBy = map[string]string{
	"":          replayable(fromEvents, `e.key`, `$3::bigint IS NOT NULL`+odd),
	"missed":    replayable(fromEvents, `e.key`, facts.Missed()+odd),
	"succeeded": replayable(fromEvents, `e.key`, facts.Succeeded()+odd),

	storage.StatusUnsent: replayable(fromEvents, `e.key`, facts.Unsent()+odd),
}

const (
	odd     = ` AND abs(e.occurred_at - e.created_at) > 3600000` // as the index has it
	oddness = time.Hour
)

// eventOf joins the event e to a row that has its key, by one probe for each.
func eventOf(of string) string {
	return ` CROSS JOIN LATERAL (SELECT * FROM surehook.events WHERE key = ` + of + `.event_key OFFSET 0) e`
}

// available matches an event e that can be sent again.
const available = row.WindowStart + ` >= least(surehook.clock(), $9::bigint) - ` + windowLength + ` AND ` + row.ReplayableSQL

func replayable(from, key, cond string) string {
	return eventsIn(from, key, cond+` AND `+available)
}

func eventsIn(from, key, cond string) string {
	return `SELECT ` + eventColumns + from + ` LEFT JOIN surehook.tenants t ON t.id = e.tenant WHERE ` + key + ` > $4 AND ` + key + ` <= $5 AND ` + cond + `
		AND e.occurred_at >= $6 AND e.occurred_at < $7
		AND NOT EXISTS (SELECT 1 FROM surehook.cancellations c WHERE c.event_key = e.key AND c.endpoint_key = $3 OFFSET 0)` + row.EventScope + `
		ORDER BY ` + key + ` LIMIT $8`
}

// facts describes the event e at the endpoint $3.
var facts = row.DeliveryFacts{
	HasAttempt: func(condition string) string {
		return `EXISTS (SELECT 1 FROM surehook.attempts x WHERE x.event_key = e.key AND x.endpoint_key = $3 AND x.` + condition + ` AND x.` + row.Decisive + `
		AND x.key >= e.key - ` + keyHour + ` AND x.key > $4 - ` + keyHour + ` OFFSET 0)`
	},
	LatestStatus: `(SELECT x.status FROM surehook.attempts x WHERE x.event_key = e.key AND x.endpoint_key = $3 AND x.` + row.Decisive + `
	AND x.key >= e.key - ` + keyHour + ` ORDER BY x.key DESC LIMIT 1)`,
	Pending: `EXISTS (SELECT 1 FROM surehook.pending y WHERE y.event_key = e.key AND y.endpoint_key = $3 OFFSET 0)`,
}

// Replayable implements storage.Replays.
func (s *Store) Replayable(ctx context.Context, endpoint int64, f storage.ReplayFilter, after int64, limit int) ([]*surehook.Event, error) {
	sql, ok := replayableBy[f.Status]
	if !ok {
		return nil, surehook.Invalid("status", "must be missed, dead, failed or succeeded")
	}
	search := admin.ReplaySearch{SQL: sql, OutlierSQL: oddBy[f.Status], High: maxKey, Newest: maxKey}
	if from := row.SearchFrom(f); !from.IsZero() {
		search.Low = lowKey(from.Add(-oddness))
	}
	if !f.Until.IsZero() {
		search.High = highKey(f.Until.Add(oddness))
	}
	scope := surehook.Viewer{Tenant: f.Tenant, Partner: f.Partner}
	search.Read = func(step admin.ReplayStep) (found []*surehook.Event, end int64, err error) {
		err = s.read(ctx, func(tx pgx.Tx) (err error) {
			end = step.UpTo
			if !step.Outliers && search.OutlierSQL != "" {
				chunkEnd, args := row.InScope(`SELECT coalesce((SELECT key FROM surehook.events e WHERE key > $1 AND key <= $2`+row.EventScope+`
					ORDER BY key OFFSET $3 LIMIT 1), $2)`, []any{step.After, step.UpTo, replayChunk - 1}, "$", scope)
				if err := tx.QueryRow(ctx, s.q(chunkEnd), args...).Scan(&end); err != nil {
					return err
				}
			}
			args := append(windowArgs(f.Window), endpoint, step.After, end, step.Since, step.Until, step.Limit, row.WindowTime(f))
			scoped, args := row.InScope(row.InWindow(step.SQL, f.Window), args, "$", scope)
			found, err = collect(ctx, tx, scanEvent, s.q(scoped), args...)
			return err
		})
		return found, end, err
	}
	return search.Run(f, after, limit)
}
