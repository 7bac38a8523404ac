package postgres

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/oklog/ulid/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// Each move takes its rows as columns, and tells the places of those that it
// found, with what became of them.
const (
	moved   = `unnest($1::int[], $2::bigint[], $3::bigint[], $4::bigint[], $5::bigint[], $6::int[], $7::bigint[], $8::bool[]) x(n, event_key, endpoint_key, id, owner, attempt, wait, extra)`
	itsRow  = ` WHERE ` + pendingKey + ` AND p.id = x.id`
	guarded = itsRow + ` AND p.owner = x.owner AND p.attempt = x.attempt` // still ours, and at the attempt that we made
	found   = ` RETURNING x.n, 0::bigint, coalesce(p.order_key, 0)`

	// removable is guarded, and also admits rows in an inbox, which have no owner.
	removable = itsRow + ` AND (p.owner = x.owner OR p.inbox IS NOT NULL) AND p.attempt = x.attempt`
)

// moves are what the decisions do to their rows. A success counts whoever holds
// the row.
var moves = map[surehook.Decision]string{
	surehook.DecisionRelease: `UPDATE surehook.pending p SET owner = NULL FROM ` + moved + guarded + found,
	surehook.DecisionRetry: `UPDATE surehook.pending p SET owner = NULL, attempt = p.attempt + 1, first_attempt = p.first_attempt + x.extra::int,
		lost = 0, due = (SELECT surehook.clock()) + x.wait
		FROM ` + moved + guarded + ` RETURNING x.n, p.due, coalesce(p.order_key, 0)`,
	surehook.DecisionFail:     `DELETE FROM surehook.pending p USING ` + moved + removable + found,
	surehook.DecisionComplete: `DELETE FROM surehook.pending p USING ` + moved + itsRow + found,
	surehook.DecisionSkip:     `DELETE FROM surehook.pending p USING ` + moved + removable + found,
}

// lockRows locks rows in the order of the list, which is the same for all transactions.
// Different decisions are statements of their own, so their rows are locked together before.
const lockRows = `SELECT FROM unnest($1::bigint[], $2::bigint[]) x(event_key, endpoint_key) CROSS JOIN LATERAL (
	SELECT FROM surehook.pending p WHERE p.event_key = x.event_key AND p.endpoint_key = x.endpoint_key FOR UPDATE) locked`

// outcome is one of a batch, with what its move found.
type outcome struct {
	*storage.Outcome
	*storage.Effect
	hit bool
	due int64

	earlier storage.Ending // see queueEarlierEnds
}

// Record implements storage.Queue.
func (s *Store) Record(ctx context.Context, req storage.RecordRequest) (storage.Recorded, error) {
	defer s.bounds.released(req.Outcomes)
	start := time.Now()
	got, err := s.record(noWaitIf(ctx, req.NoWait), req)
	if s.opt.OnBatch != nil {
		s.opt.OnBatch(BatchStats{Jobs: 1, Duration: time.Since(start), Err: err})
	}
	return got, err
}

func newAttemptID(ms int64) string {
	return "dlv_" + ulid.MustNew(uint64(ms), ulid.DefaultEntropy()).String()
}

func (s *Store) record(ctx context.Context, req storage.RecordRequest) (storage.Recorded, error) {
	if s.closed.Load() {
		return storage.Recorded{}, errClosed
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), writeLimit)
	defer cancel()
	var out storage.Recorded
	if err := s.ends.FillOrigins(ctx, adminDB{s}, req.Outcomes); err != nil {
		return out, err
	}
	err := s.again(ctx, func() error {
		return s.terse(ctx, func(tx *terseTx) (err error) {
			out, err = s.recordIn(ctx, tx, req)
			return err
		})
	})
	return out, wrap(err)
}

// recordIn works in rounds: a delivery's second outcome in a batch meets the row
// as the first one left it. The common batch, of successes at endpoints that are
// well, takes two round trips.
func (s *Store) recordIn(ctx context.Context, tx *terseTx, req storage.RecordRequest) (storage.Recorded, error) {
	out := storage.Recorded{Effects: make([]storage.Effect, len(req.Outcomes))}
	health := make(admin.Tallies)
	all := rounds(req.Outcomes, out.Effects, tx.in)
	for i, list := range all {
		r := &round{list: list, first: i == 0, only: len(all) == 1}
		batch := &pgx.Batch{}
		if r.first {
			excludeErasures(batch, s.opt.Schema, req.Outcomes)
		}
		sent := time.Now()
		if err := s.move(ctx, tx, batch, r); err != nil {
			return out, err
		}
		s.clock.observe(r.now, sent)
		if err := s.plan(ctx, tx, r); err != nil {
			return out, err
		}
		if err := s.dropErasedResponses(ctx, tx, r); err != nil {
			return out, err
		}
		if r.only && r.quiet() {
			args, err := attemptArgs(r.attempts)
			if err != nil {
				return out, err
			}
			b := &pgx.Batch{}
			if len(r.attempts) > 0 && r.fresh {
				b.Queue(s.q(insertAttempts), args...)
			} else if len(r.attempts) > 0 {
				b.Queue(s.q(insertAttempts+orKept), args...)
			}
			noteEnds(tx.Conn(), endChanges(list))
			return out, tx.last(ctx, b)
		}
		if err := s.keep(ctx, tx, r, health, &out); err != nil {
			return out, err
		}
	}
	return out, s.settleHealth(ctx, tx, health, req, &out)
}

// rounds splits a batch so that no delivery is twice in one round, and sorts
// each round by row. It leaves out the outcomes that the incarnation does not accept.
func rounds(outcomes []storage.Outcome, effects []storage.Effect, in *incarnation) [][]*outcome {
	var out [][]*outcome
	seen := make(map[[2]int64]int, len(outcomes))
	for i := range outcomes {
		o := &outcomes[i]
		if !in.accepts(o) {
			if o.Attempt != nil {
				o.Attempt.Late = true
			}
			continue
		}
		k := [2]int64{o.Delivery.EventKey, o.Delivery.EndpointKey}
		n := seen[k]
		if seen[k]++; n == len(out) {
			out = append(out, make([]*outcome, 0, len(outcomes)-i))
		}
		out[n] = append(out[n], &outcome{Outcome: o, Effect: &effects[i]})
	}
	for _, r := range out {
		slices.SortStableFunc(r, func(a, b *outcome) int { return compareRows(&a.Delivery, &b.Delivery) })
	}
	return out
}

// compareRows is the order in which transactions lock pending rows.
func compareRows(a, b *storage.Delivery) int {
	return cmp.Or(cmp.Compare(a.EventKey, b.EventKey), cmp.Compare(a.EndpointKey, b.EndpointKey))
}

// round is outcomes of different deliveries, and what becomes of them.
type round struct {
	list     []*outcome
	first    bool // of its batch
	only     bool
	now      int64
	unwell   bool          // an endpoint has failed, never succeeded, or tracks its successes
	fresh    bool          // its attempts are new: nobody has tried to store them
	freed    row.Sequences // that rows went from
	attempts []*surehook.Attempt
	dead     []letter
	mended   [2][]int64 // deliveries whose dead letter goes: event, endpoint

	missed []*storage.Outcome // found no pending row

	erasedUpTo int64 // see dropErasedResponses
}

// quiet tells a round after which the attempts are all there is to keep.
func (r *round) quiet() bool {
	if r.unwell || len(r.freed) > 0 || len(r.dead) > 0 || len(r.mended[0]) > 0 || len(r.missed) > 0 {
		return false
	}
	return !slices.ContainsFunc(r.attempts, func(a *surehook.Attempt) bool { return a.Status != surehook.AttemptSucceeded })
}

// plan says, of the moves' answers, what is to be kept.
func (s *Store) plan(ctx context.Context, tx pgx.Tx, r *round) error {
	if err := s.dropUnusedKeys(ctx, tx, r.list); err != nil {
		return err
	}
	n, err := s.giveKeys(ctx, tx, r.list, r.now)
	if err != nil {
		return err
	}
	for _, o := range r.list {
		d, a := &o.Delivery, o.Attempt
		effects := row.EffectsOf(o.Outcome, o.hit)
		*o.Effect = effects.Effect
		if effects.Missed {
			r.missed = append(r.missed, o.Outcome)
		}
		if !effects.KeepAttempt {
			continue
		}
		a.Late = effects.Late
		a.NextDue = at(o.due)
		r.attempts = append(r.attempts, a)
		switch {
		case effects.AddDeadLetter:
			ids, err := s.ids.take(ctx, tx, 1)
			if err != nil {
				return err
			}
			r.dead = append(r.dead, letter{key: keyOf(r.now, ids[0]), event: d.EventKey, endpoint: d.EndpointKey, pending: d.ID, code: a.Code,
				status: a.HTTPStatus, attempts: a.Number, replayed: d.FirstAttempt > 1})
		case effects.DeleteDeadLetter:
			r.mended[0], r.mended[1] = append(r.mended[0], d.EventKey), append(r.mended[1], d.EndpointKey)
		}
	}
	r.fresh = n == len(r.attempts)
	return nil
}

// keep stores a round's attempts, and what else comes of them.
func (s *Store) keep(ctx context.Context, tx pgx.Tx, r *round, health admin.Tallies, out *storage.Recorded) error {
	replays := &pgx.Batch{}
	s.queueEarlierEnds(replays, r.list)
	if replays.Len() > 0 {
		if err := tx.SendBatch(ctx, replays).Close(); err != nil {
			return err
		}
	}
	noteEnds(tx.Conn(), endChanges(r.list))
	kept, err := s.insertAttempts(ctx, tx, r.attempts)
	if err != nil {
		return err
	}
	if err := s.insertLetters(ctx, tx, r.dead, r.now); err != nil {
		return err
	}
	if len(r.mended[0]) > 0 {
		if _, err := tx.Exec(ctx, s.q(`DELETE FROM surehook.dead_letters WHERE ctid = ANY(ARRAY(
			SELECT d.ctid FROM unnest($1::bigint[], $2::bigint[]) x(event_key, endpoint_key) CROSS JOIN LATERAL (SELECT ctid FROM surehook.dead_letters
				WHERE event_key = ANY(ARRAY[x.event_key]) AND endpoint_key + 0 = x.endpoint_key ORDER BY event_key OFFSET 0) d))`), r.mended[0], r.mended[1]); err != nil {
			return err
		}
	}
	tally(r.list, kept, health, out)
	waited, err := admin.SettleCancellations(s.adminTx(ctx, tx), r.missed...)
	if err != nil {
		return err
	}
	return s.unpark(ctx, tx, append(r.freed, waited...), r.now, 1)
}

// tally counts the attempts that were stored for the first time.
func tally(round []*outcome, kept map[int64]bool, health admin.Tallies, out *storage.Recorded) {
	for _, o := range round {
		if o.Attempt != nil && kept[o.Attempt.Key] {
			health.Count(o.Outcome, out)
		}
	}
}

// dropUnusedKeys takes the keys from attempts that an earlier try did not store. An attempt
// needs a key from the time of the transaction that stores it; see AttemptHorizon.
func (s *Store) dropUnusedKeys(ctx context.Context, tx pgx.Tx, round []*outcome) error {
	var events, endpoints, keys []int64
	for _, o := range round {
		if a := o.Attempt; a != nil && a.Key != 0 {
			events, endpoints, keys = append(events, a.EventKey), append(endpoints, a.EndpointKey), append(keys, a.Key)
		}
	}
	if keys == nil {
		return nil
	}
	stored, err := collect(ctx, tx, pgx.RowTo[int64], s.q(`SELECT x.key FROM unnest($1::bigint[], $2::bigint[], $3::bigint[]) x(event_key, endpoint_key, key)
		WHERE EXISTS (SELECT FROM surehook.attempts a WHERE a.event_key = x.event_key AND a.endpoint_key = x.endpoint_key AND a.key = x.key OFFSET 0)`),
		events, endpoints, keys)
	if err != nil {
		return err
	}
	for _, o := range round {
		if a := o.Attempt; a != nil && !slices.Contains(stored, a.Key) {
			a.Key = 0
		}
	}
	return nil
}

// giveKeys fixes the attempts' keys before the first try, so that a repeat is
// seen as one, and tells how many had none.
func (s *Store) giveKeys(ctx context.Context, tx pgx.Tx, round []*outcome, now int64) (int, error) {
	n := 0
	for _, o := range round {
		if o.Attempt != nil && o.Attempt.Key == 0 {
			n++
		}
	}
	if n == 0 {
		return 0, nil
	}
	ids, err := s.ids.take(ctx, tx, n)
	if err != nil {
		return 0, err
	}
	for _, o := range round {
		if o.Attempt != nil && o.Attempt.Key == 0 {
			o.Attempt.Key = keyOf(now, ids[0])
			ids = ids[1:]
		}
	}
	return n, nil
}

// move does what the decisions do to the rows, in one round trip with batch.
func (s *Store) move(ctx context.Context, tx pgx.Tx, batch *pgx.Batch, r *round) error {
	batch.Queue(genericPlans)
	if r.first { // it has all the rows of the later ones
		events, endpoints, mixed := rowsOf(r.list)
		batch.Queue(s.q(excludeAll), endpoints, s.opt.Schema+claimsOf)
		if mixed || !r.only {
			batch.Queue(s.q(lockRows), events, endpoints)
		}
	}
	batch.Queue(s.q(`SELECT surehook.clock(), (SELECT value FROM surehook.counters WHERE name = 'erased_up_to'),
		EXISTS (SELECT 1 FROM surehook.endpoints WHERE key = ANY($1) AND `+notDeleted+`
		AND `+successChangesHealth+`)`), endpointsOf(r.list)).QueryRow(func(row pgx.Row) error {
		return row.Scan(&r.now, &r.erasedUpTo, &r.unwell)
	})
	for _, d := range []surehook.Decision{surehook.DecisionRelease, surehook.DecisionComplete, surehook.DecisionRetry, surehook.DecisionFail, surehook.DecisionSkip} {
		args := moveArgs(r.list, d)
		if args == nil {
			continue
		}
		batch.Queue(s.q(moves[d]), args...).Query(func(rows pgx.Rows) error {
			var n int32
			var due, order int64
			_, err := pgx.ForEachRow(rows, []any{&n, &due, &order}, func() error {
				o := r.list[n]
				o.hit, o.due = true, due
				r.freed.Add(o.Delivery.EndpointKey, order)
				return nil
			})
			return err
		})
	}
	return tx.SendBatch(ctx, batch).Close()
}

// rowsOf lists the rows that a round moves, and tells whether by different
// decisions.
func rowsOf(list []*outcome) (events, endpoints []int64, mixed bool) {
	for _, o := range list {
		if o.Decision == surehook.DecisionRecordOnly {
			continue
		}
		events, endpoints = append(events, o.Delivery.EventKey), append(endpoints, o.Delivery.EndpointKey)
		mixed = mixed || o.Decision != list[0].Decision
	}
	return events, endpoints, mixed
}

// endpointsOf lists the endpoints that were sent to, each once.
func endpointsOf(list []*outcome) []int64 {
	seen := make(map[int64]bool)
	var out []int64
	for _, o := range list {
		if k := o.Delivery.EndpointKey; o.Attempt != nil && !seen[k] {
			seen[k] = true
			out = append(out, k)
		}
	}
	return out
}

func moveArgs(round []*outcome, d surehook.Decision) []any {
	var n, attempt []int32
	var event, endpoint, id, owner, wait []int64
	var extra []bool
	for i, o := range round {
		if o.Decision != d {
			continue
		}
		r := &o.Delivery
		n, event, endpoint, id = append(n, int32(i)), append(event, r.EventKey), append(endpoint, r.EndpointKey), append(id, r.ID)
		owner, attempt, wait = append(owner, r.Epoch), append(attempt, int32(r.Attempt)), append(wait, o.Wait.Milliseconds())
		extra = append(extra, o.Extra)
	}
	if n == nil {
		return nil
	}
	return []any{n, event, endpoint, id, owner, attempt, wait, extra}
}
