package postgres

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// stepSQL records outcomes for epoch $1, and claims or unparks the next row of each sequence.
// Earlier statements must exclude claims and lock the steps' rows. Its parts do not see each
// other's changes, so they name the deleted rows to pass over them. The events $3 are sorted.
//
// It leaves out a step whose row has moved on or whose response must be erased, and unless $11 is
// true, one that changes its endpoint's health. It leaves out all if the time $2, from which the
// attempts' keys were made, is a second or more from the database's.
//
// It returns a row for each recorded step, another if its sequence continues, and a third if it has changed the next row.
var stepSQL = `WITH t AS MATERIALIZED (
		SELECT surehook.clock() AS ms, (SELECT value FROM surehook.counters WHERE name = 'erased_up_to') AS erased_up_to
		FROM surehook.nodes WHERE epoch = $1
	), removed AS (
		DELETE FROM surehook.pending p USING (SELECT x.*, w.enabled AND w.version = x.version AS current
			FROM (SELECT unnest($3::bigint[]) AS event_key, unnest($4::bigint[]) AS endpoint_key, unnest($5::bigint[]) AS id,
				unnest($6::int[]) AS attempt, unnest($7::bigint[]) AS attempt_key, unnest($8::bigint[]) AS version,
				unnest($9::int[]) AS max_bytes, unnest($10::bool[]) AS has_response, generate_subscripts($3, 1) AS n) x
			CROSS JOIN LATERAL (SELECT enabled, version FROM surehook.endpoints WHERE key = x.endpoint_key AND ordered AND ` + notDeleted + `
				AND (x.attempt_key = 0 OR $11 OR NOT ` + successChangesHealth + `) OFFSET 0) w
			WHERE (SELECT abs(ms - $2::bigint) < 1000 FROM t) AND (NOT x.has_response OR x.event_key > (SELECT erased_up_to FROM t)
				OR EXISTS (SELECT FROM surehook.events WHERE key = x.event_key AND key BETWEEN $3[1] AND $3[cardinality($3)] AND data IS NOT NULL OFFSET 0))
			OFFSET 0) x` + itsRow + ` AND p.owner = $1 AND p.attempt = x.attempt
		RETURNING x.n, x.attempt_key, p.event_key, p.endpoint_key, p.order_key, x.max_bytes * x.current::int AS max_bytes
	), attempts AS (
		` + shiftParams(insertAttempts, 11) + ` WHERE key = ANY(ARRAY(SELECT attempt_key FROM removed))
	), head AS MATERIALIZED (
		SELECT q.*, h.event_key
		FROM (SELECT endpoint_key, order_key, min(n) AS n, min(max_bytes) AS max_bytes, array_agg(event_key) AS removed
			FROM removed WHERE order_key IS NOT NULL GROUP BY 1, 2) q
		CROSS JOIN LATERAL (SELECT event_key FROM surehook.pending WHERE endpoint_key = q.endpoint_key AND order_key = q.order_key
			AND event_key <> ALL(q.removed) ORDER BY sequence LIMIT 1) h
	), locked AS MATERIALIZED (
		SELECT h.n, h.event_key, h.endpoint_key, p.ready AND NOT EXISTS (SELECT FROM surehook.pending b WHERE b.endpoint_key = ANY(ARRAY[h.endpoint_key])
			AND b.order_key = h.order_key AND b.owner IS NOT NULL AND b.event_key <> ALL(h.removed) ORDER BY b.endpoint_key OFFSET 0) AS take
		FROM head h CROSS JOIN LATERAL (SELECT p.size < h.max_bytes AND ` + row.ReadyForStep(`(SELECT ms FROM t)`) + ` AS ready FROM surehook.pending p
			WHERE p.event_key = h.event_key AND p.endpoint_key = h.endpoint_key AND coalesce(p.owner, 0) = 0 FOR UPDATE SKIP LOCKED) p
	), changed AS (
		UPDATE surehook.pending p SET owner = CASE WHEN x.take THEN $1 END, due = least(p.due, (SELECT ms FROM t))
		FROM locked x WHERE ` + pendingKey + ` AND (x.take OR p.due = ` + row.ParkedSQL + `) RETURNING x.n, p.*
	)
	SELECT p.n, true, p.attempt > 0 OR p.replayed > 0, ` + claimedColumns + ` FROM changed p
	UNION ALL SELECT n, continues, false, ` + nothingClaimed + ` FROM (SELECT n, false AS continues FROM removed UNION ALL SELECT n, true FROM head) x`

// Step takes one round trip. Successes that change an endpoint's health follow in a longer transaction.
func (s *Store) Step(ctx context.Context, steps []storage.Step) ([]storage.StepResult, error) {
	if s.closed.Load() {
		return nil, errClosed
	}
	ctx, cancel := context.WithTimeout(noWait(context.WithoutCancel(ctx)), writeLimit)
	defer cancel()
	t := &stepTx{s: s, steps: steps, results: make([]storage.StepResult, len(steps))}
	if err := t.commit(ctx); err != nil {
		return nil, wrap(err)
	}
	if slices.ContainsFunc(t.sent, func(i int) bool { return !t.results[i].Recorded }) {
		t.withHealth = true
		_ = t.commit(ctx) // the earlier results stand, and Record gets the other outcomes
	}
	return t.results, nil
}

// stepTx is a call of Step.
type stepTx struct {
	s          *Store
	steps      []storage.Step
	results    []storage.StepResult
	withHealth bool

	// Of the latest try.
	epoch      int64
	sent       []int      // the indexes of the steps in the statement, in the order of their rows
	list       []*outcome // their outcomes
	committing bool
}

// commit makes a transaction for the steps that are not recorded yet. After an error, they are still not.
func (t *stepTx) commit(ctx context.Context) error {
	s := t.s
	start := time.Now()
	err := s.again(ctx, func() error {
		t.sent, t.list = nil, nil
		t.committing = false
		err := s.terse(ctx, func(tx *terseTx) error { return t.run(ctx, tx) })
		t.end(err)
		return err
	})
	if s.opt.OnBatch != nil {
		s.opt.OnBatch(BatchStats{Jobs: 1, Duration: time.Since(start), Err: err})
	}
	return err
}

// end follows a try. An attempt keeps its key only if it may be stored: Record then recognizes
// the repeat, and otherwise dates the attempt by the database's clock.
func (t *stepTx) end(err error) {
	unknown := t.committing && commitUnknown(err)
	if unknown {
		t.s.doubt(t.epoch) // an error must mean that nothing is held
	}
	recorded := t.list[:0]
	for n, i := range t.sent {
		if err == nil && t.results[i].Recorded {
			recorded = append(recorded, t.list[n])
		} else {
			t.results[i] = storage.StepResult{}
		}
		mayBeStored := unknown || t.results[i].Recorded
		if a := t.steps[i].Outcome.Attempt; a != nil && !mayBeStored {
			a.Key = 0
		}
	}
	t.s.ends.Committed(endChanges(recorded))
}

func (t *stepTx) run(ctx context.Context, tx *terseTx) error {
	s := t.s
	t.epoch = s.Lease().Epoch
	list := t.selectSteps(tx.in)
	if len(list) == 0 {
		return nil
	}
	t.list = list
	now := millis(s.clock.now())
	if _, err := s.giveKeys(ctx, tx, list, now); err != nil {
		return err
	}
	args, err := t.args(now)
	if err != nil {
		return err
	}
	b := &pgx.Batch{}
	b.Queue(genericPlans)
	if slices.ContainsFunc(list, func(o *outcome) bool { return hasResponse(o.Attempt) }) {
		queueResponsesLock(b, s.opt.Schema)
	}
	b.Queue(s.q(claimLease), t.epoch)
	keys, endpoints, _ := rowsOf(list)
	s.queueExcludeClaims(b, endpoints)
	b.Queue(s.q(lockRows), keys, endpoints) // stepSQL would not see the rows of a replay that it had waited for
	s.queueEarlierEnds(b, list)
	events := claimedEvents{}
	b.Queue(s.q(stepSQL), args...).Query(func(rows pgx.Rows) error { return t.scan(rows, events) })
	b.Queue(s.q(claimedEventsSQL)).Query(events.scanEvents)
	if t.withHealth {
		if err := t.sendWithHealth(ctx, tx, b, list); err != nil {
			return err
		}
		b = &pgx.Batch{}
	}
	t.committing = true
	return tx.last(ctx, b)
}

// sendWithHealth sends a batch, and updates the health of the endpoints whose successes it has recorded.
func (t *stepTx) sendWithHealth(ctx context.Context, tx *terseTx, b *pgx.Batch, list []*outcome) error {
	if err := tx.SendBatch(ctx, b).Close(); err != nil {
		return err
	}
	stored := make(map[int64]bool)
	for _, i := range t.sent {
		if a := t.steps[i].Outcome.Attempt; a != nil {
			stored[a.Key] = t.results[i].Recorded
		}
	}
	health := make(admin.Tallies)
	var recorded storage.Recorded
	tally(list, stored, health, &recorded)
	return t.s.settleHealth(ctx, tx, health, storage.RecordRequest{}, &recorded)
}

// selectSteps sets sent, and returns those outcomes. The deliveries of an earlier lease are left to Record.
func (t *stepTx) selectSteps(in *incarnation) []*outcome {
	for i := range t.steps {
		if t.results[i].Recorded {
			continue
		}
		if o := t.steps[i].Outcome; o.Delivery.Epoch == t.epoch && in.accepts(o) {
			t.sent = append(t.sent, i)
		}
	}
	slices.SortFunc(t.sent, func(a, b int) int {
		return compareRows(&t.steps[a].Outcome.Delivery, &t.steps[b].Outcome.Delivery)
	})
	list := make([]*outcome, len(t.sent))
	for n, i := range t.sent {
		o := t.steps[i].Outcome
		t.results[i].Effect = row.EffectsOf(o, true).Effect // end clears it unless the statement finds the row
		list[n] = &outcome{Outcome: o, Effect: &t.results[i].Effect, hit: true}
	}
	return list
}

func (t *stepTx) args(now int64) ([]any, error) {
	var events, endpoints, ids, versions []int64
	var numbers, maxBytes []int32
	var responses []bool
	var attempts []*surehook.Attempt
	keys := make([]int64, len(t.sent))
	for n, i := range t.sent {
		o := t.steps[i].Outcome
		events = append(events, o.Delivery.EventKey)
		endpoints = append(endpoints, o.Delivery.EndpointKey)
		ids = append(ids, o.Delivery.ID)
		numbers = append(numbers, int32(o.Delivery.Attempt))
		versions = append(versions, o.Version)
		maxBytes = append(maxBytes, int32(min(t.steps[i].MaxBytes, math.MaxInt32)))
		responses = append(responses, hasResponse(o.Attempt))
		if o.Attempt != nil {
			keys[n] = o.Attempt.Key
			attempts = append(attempts, o.Attempt)
		}
	}
	rest, err := attemptArgs(attempts)
	return append([]any{t.epoch, now, events, endpoints, ids, numbers, keys, versions, maxBytes, responses, t.withHealth}, rest...), err
}

func (t *stepTx) scan(rows pgx.Rows, events claimedEvents) error {
	var n int
	var continues, retry bool
	return events.scan(rows, []any{&n, &continues, &retry}, func(next *storage.Claimed) {
		i := t.sent[n-1]
		result := &t.results[i]
		result.Recorded = true
		if next != nil {
			result.Next = next
			result.Class = row.ClassOf(retry)
		}
		if continues {
			result.Waiting = result.Next == nil
		}
	})
}
