package postgres

import (
	"bytes"
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// plainKeysSQL takes the ids of a batch, in one order for all nodes, and fails when
// one of them was there already. Rows are held ($1) only while this node's lease
// stands, which the lock keeps true until the commit.
const plainKeysSQL = `WITH t AS MATERIALIZED (` + batchSQL + `), k AS (
	INSERT INTO surehook.event_keys (id, tenant, key, hash)
	SELECT unnest($2::text[]), unnest($3::text[]), (((SELECT ms FROM t) - 1577836800000) << 22) | unnest($4::bigint[]), unnest($5::bytea[])
)
SELECT ms, config, me, aliases FROM t`

// keysSQL does so too, but leaves out ids that were there, and tells which it took, by
// the low bits of their keys. To look for each id first, and for its alias, makes it twice as dear.
const keysSQL = `WITH t AS MATERIALIZED (` + batchSQL + `), k AS (
	INSERT INTO surehook.event_keys (id, tenant, key, hash)
	SELECT i.id, i.tenant, (((SELECT ms FROM t) - 1577836800000) << 22) | i.low, i.hash
	FROM (SELECT unnest($2::text[]) AS id, unnest($3::text[]) AS tenant, unnest($4::bigint[]) AS low, unnest($5::bytea[]) AS hash) i
	WHERE NOT EXISTS (SELECT FROM surehook.event_keys y WHERE y.id = i.id || ' ' || i.tenant OFFSET 0)
	ON CONFLICT DO NOTHING RETURNING key & 4194303 AS low
)
SELECT ms, config, me, ARRAY(SELECT low FROM k) FROM t`

// batchSQL is what a batch must know.
const batchSQL = `SELECT surehook.clock() AS ms, (SELECT value FROM surehook.counters WHERE name = 'config') AS config,
		(SELECT value FROM surehook.counters WHERE name = 'aliases') AS aliases,
		(SELECT epoch FROM surehook.nodes WHERE epoch = $1 FOR KEY SHARE) AS me`

// insertEvents and insertPending store what keysSQL let pass. Their last parameter is the
// time of the transaction.
var (
	insertEvents  = insertEventsSQL(`key`, `$22::bigint`, `alias`, `sequence`, ``)
	insertPending = insertPendingSQL(`event`, `nullif(owner, 0)`, `$9::bigint`, `sequence`, ``)
)

// pendingParams is the number of parameters that pendingArgs returns.
const pendingParams = 8

// insertEventsSQL inserts the lists of eventArgs. key, now, alias and sequence are expressions over those
// lists and over the tables in join.
//
// Lists of one length in a SELECT's columns cost the server less than in its FROM: it keeps
// no copy. Lists that say nothing come as NULL (see sparse).
//
// The data must be a statement's last list. pgx appends all parameters to one buffer, and that
// to another one, so a later list would make both buffers grow and copy the data twice more.
func insertEventsSQL(key, now, alias, sequence, join string) string {
	return `INSERT INTO surehook.events (key, tenant, id, type, identity, owner, sequence, subjects, occurred_at, created_at, trace, about, partner, alias,
		api_version, data, message, request_key, deliver_at, headers, webhook_ids, original_size, padding)
	SELECT ` + key + `, coalesce(tenant, ''), id, type, coalesce(identity, ''), coalesce(owner, ''), coalesce(` + sequence + `, 0), coalesce(subjects, '[]'), occurred_at,
		` + now + `, coalesce(trace, ''), ` + storedAbout + `, coalesce(partner, ''), coalesce(` + alias + `, ''), coalesce(api_version, ''), data,
		coalesce(message, ''), coalesce(request_key, ''), coalesce(deliver_at, 0), coalesce(headers, ''), coalesce(webhook_ids, ''),
		coalesce(original_size, 0), ` + eventPadding + `
	FROM (SELECT unnest($1::bigint[]) AS key, unnest($2::text[]) AS tenant, unnest($3::text[]) AS id, unnest($4::text[]) AS type, unnest($5::text[]) AS identity,
		unnest($6::text[]) AS owner, unnest($7::bigint[]) AS sequence, unnest($8::text[]) AS subjects, unnest($9::bigint[]) AS occurred_at,
		unnest($10::text[]) AS trace, unnest($11::text[]) AS about, unnest($12::text[]) AS partner, unnest($13::text[]) AS alias,
		unnest($14::text[]) AS api_version, unnest($15::text[]) AS message, unnest($16::text[]) AS request_key, unnest($17::bigint[]) AS deliver_at,
		unnest($18::text[]) AS headers, unnest($19::text[]) AS webhook_ids, unnest($20::int[]) AS original_size, unnest($21::bytea[]) AS data) x` + join
}

// insertPendingSQL is insertEventsSQL for the lists of pendingArgs.
func insertPendingSQL(event, epoch, now, sequence, join string) string {
	return `INSERT INTO surehook.pending (event_key, endpoint_key, id, owner, due, order_key, sequence, attempt, first_attempt, size)
	SELECT ` + event + `, endpoint, id, ` + epoch + `, greatest(` + now + `, deliver_at), nullif(order_key, 0), coalesce(` + sequence + `, 0), 0, 1, size
	FROM (SELECT unnest($1::bigint[]) AS event, unnest($2::bigint[]) AS endpoint, unnest($3::bigint[]) AS id, unnest($4::bigint[]) AS owner,
		unnest($5::bigint[]) AS order_key, unnest($6::bigint[]) AS sequence, unnest($7::int[]) AS size, unnest($8::bigint[]) AS deliver_at) x` + join
}

// sparse gives nil for a column of which no row says anything: most rows lack the
// same things, and an element costs both sides, whatever is in it.
func sparse[T comparable](column []T, nothing T) []T {
	for _, v := range column {
		if v != nothing {
			return column
		}
	}
	return nil
}

// appendRare sets row i of a column in which most rows have the zero value. The column ends
// at its last other value, so it is usually nil; unnest pads it with NULL.
func appendRare[T comparable](column []T, i int, value T) []T {
	var zero T
	if value == zero {
		return column
	}
	column = append(column, make([]T, i-len(column))...)
	return append(column, value)
}

// appendJob is one call of Append.
type appendJob struct {
	version int64
	items   []storage.Append
	out     []storage.Appended
	encoded []encodedEvent
	checked bool // checkConfig has set changed
	changed bool // the job is refused with ErrConfigChanged
	alone   bool // it has met a lock; see appender.alone
	done    chan error
}

func (j *appendJob) weight() int {
	n := 0
	for i := range j.items {
		n += 1 + len(j.items[i].Targets)
	}
	return n
}

func (j *appendJob) dataBytes() int {
	n := 0
	for i := range j.items {
		n += j.items[i].Event.Size()
	}
	return n
}

// Append implements storage.Appender.
func (s *Store) Append(ctx context.Context, r storage.AppendRequest) ([]storage.Appended, error) {
	if err := s.reserve.admit(); err != nil {
		return nil, err
	}
	encoded, err := encodeEvents(r.Items)
	if err != nil {
		return nil, wrap(err)
	}
	j := &appendJob{version: r.Version, items: r.Items, encoded: encoded, out: make([]storage.Appended, len(r.Items)), done: make(chan error, 1)}
	if err := s.append.do(noWaitIf(ctx, r.NoWait), j); err != nil {
		return nil, err
	}
	if j.changed {
		return nil, storage.ErrConfigChanged
	}
	return j.out, nil
}

// appendBatch stores the jobs in one transaction. When one of them fails, the
// others must not suffer: each then gets its own; and then each of its events.
func (s *Store) appendBatch(jobs []*appendJob) {
	err := s.tryAppend(jobs)
	if err != nil && storage.IsLocked(err) {
		err = s.append.locked.explain(jobs, err)
	}
	switch {
	case err == nil || surehook.CodeOf(err) == surehook.Unavailable || surehook.CodeOf(err) == surehook.Stopping:
		for _, j := range jobs {
			j.done <- err
		}
	case len(jobs) > 1:
		for _, j := range jobs {
			s.appendBatch([]*appendJob{j})
		}
	case len(jobs[0].items) > 1:
		jobs[0].done <- s.appendEach(jobs[0])
	default:
		s.log.Error("cannot store an event", "event_id", jobs[0].items[0].Event.ID, "error", err)
		jobs[0].out[0] = storage.Appended{Err: err}
		jobs[0].done <- nil
	}
}

// appendEach stores a job's events one by one. Once one is stored, an error of
// the store is the later ones' answer alone.
func (s *Store) appendEach(j *appendJob) error {
	for i := range j.items {
		one := &appendJob{version: j.version, items: j.items[i : i+1], encoded: j.encoded[i : i+1], out: j.out[i : i+1], done: make(chan error, 1)}
		s.appendBatch([]*appendJob{one})
		err := <-one.done
		switch {
		case err == nil && one.changed && i == 0:
			j.changed = true
			return nil
		case err == nil && one.changed:
			err = storage.ErrConfigChanged
		case err != nil && i == 0:
			return err
		}
		if err != nil {
			j.out[i] = storage.Appended{Err: err}
		}
	}
	return nil
}

var impatient = noWait(context.Background())

// tryAppend stores the jobs in one transaction, and tells each event's answer.
func (s *Store) tryAppend(jobs []*appendJob) error {
	ctx, cancel := context.WithTimeout(impatient, writeLimit)
	defer cancel()
	b, err := s.newAppendBatch(ctx, jobs)
	if err != nil {
		return wrap(err)
	}
	sent := time.Now()
	err = s.again(ctx, func() error { return s.append.store(ctx, b) })
	if err != nil {
		if gone(err) {
			s.doubt(b.epoch)
		}
		return wrap(err)
	}
	if b.ms != 0 {
		s.clock.observe(b.ms, sent)
	}
	if err := s.answer(ctx, b); err != nil {
		s.doubt(b.epoch) // what was stored is held, and its lanes will never hear of it
		return wrap(err)
	}
	return nil
}

// answer fills in the jobs' answers, after the commit. Events whose id was there
// already are looked up.
func (s *Store) answer(ctx context.Context, b *appendBatch) error {
	var twins []*ref
	for i := range b.refs {
		r := &b.refs[i]
		out, item := r.out, r.item
		if r.kept != nil && r.state != left {
			*out = storage.Appended{Err: row.KeptError(r.kept.Append, r.kept.deadLetters)}
			continue
		}
		switch r.state {
		case left:
			if !r.job.changed {
				*out = storage.Appended{Duplicate: true} // another fan-out took its outbox row
			}
		case queued:
			*out = storage.Appended{Queued: true}
		case repeated:
			*out = storage.Appended{Duplicate: true, EventKey: r.key}
		case taken:
			*out = storage.Appended{EventKey: r.key, Err: errTaken}
		case twin:
			twins = append(twins, r)
		case stored:
			item.Event.Key, item.Event.CreatedAt, item.Event.Sequence, item.Event.Alias = r.key, at(b.ms), r.sequence, r.alias
			s.answerStored(r, b.ms)
		}
	}
	if len(twins) == 0 {
		return nil
	}
	return s.answerTwins(ctx, twins)
}

// answerStored gives the rows of an event that was stored.
func (s *Store) answerStored(r *ref, ms int64) {
	*r.out = storage.Appended{EventKey: r.key, Ended: r.ended}
	if len(r.item.Targets) > 0 {
		r.out.Deliveries = make([]storage.Delivery, len(r.item.Targets))
	}
	for t, target := range r.item.Targets {
		if r.left(t) {
			continue
		}
		if target.Remote {
			s.calls.add(target.EndpointKey)
		}
		d := storage.Delivery{ID: r.ids[t], EventKey: r.key, EndpointKey: target.EndpointKey, FirstAttempt: 1, Due: r.item.Event.DueAt(at(ms))}
		if r.claims(t) {
			d.Epoch = r.epoch
		}
		r.out.Deliveries[t] = d
	}
}

func (s *Store) answerTwins(ctx context.Context, twins []*ref) error {
	ids, tenants := make([]string, len(twins)), make([]string, len(twins))
	for i, r := range twins {
		ids[i], tenants[i] = r.item.Event.ID, r.item.Event.Tenant
	}
	known := make(map[[2]string]original)
	var id, tenant string
	var f original
	if err := s.changeByIndex(ctx, func(ctx context.Context, tx pgx.Tx) error {
		rows, err := tx.Query(ctx, s.q(`SELECT x.id, k.tenant, k.key, k.hash FROM unnest($1::text[], $2::text[]) x(id, tenant)
			JOIN surehook.event_keys k ON k.id = ANY(ARRAY[x.id, x.id || ' ' || x.tenant]) AND k.tenant = x.tenant`), ids, tenants)
		if err != nil {
			return err
		}
		if _, err := pgx.ForEachRow(rows, []any{&id, &tenant, &f.key, &f.hash}, func() error {
			known[[2]string{strings.Clone(id), strings.Clone(tenant)}] = original{f.key, bytes.Clone(f.hash)}
			return nil
		}); err != nil {
			return err
		}
		// The one that was first may not have reached the standby (a commit's wait
		// for it can be cut short): this is committed, and confirmed, behind it.
		_, err = tx.Exec(ctx, `SELECT pg_logical_emit_message(true, 'surehook', '')`)
		return err
	}); err != nil {
		return err
	}
	for _, r := range twins {
		f, ok := known[[2]string{r.item.Event.ID, r.item.Event.Tenant}]
		switch {
		case !ok && r.item.Event.Message != nil:
			*r.out = storage.Appended{Err: messagelog.ErrKeyTaken}
		case !ok: // it went between the two statements: retention is that quick only with very old ids
			*r.out = storage.Appended{Err: unavailable("an event with this ID was changed concurrently; try again", nil)}
		case r.repeats(f):
			*r.out = storage.Appended{Duplicate: true, EventKey: f.key}
		default:
			*r.out = storage.Appended{EventKey: f.key, Err: errTaken}
		}
	}
	return nil
}

var errTaken = conflict("an event with this ID already exists with different content")

// appender gathers calls of Append into transactions.
type appender struct {
	s     *Store
	jobs  chan *appendJob // unbuffered: a job that was taken is always answered
	large chan *appendJob // like jobs, for large events, so that small ones do not wait behind them
	alone chan *appendJob // like jobs, for those that have met a lock; each gets its own transaction, which hardly waits
	turn  chan struct{}   // whose turn it is to gather
	quit  chan struct{}
	gone  chan struct{}

	locked *lockedKeys

	config  atomic.Int64                // the configuration version that a transaction last saw
	floor   atomic.Pointer[periodFloor] // nil before the first transaction
	aliases atomic.Bool                 // some id is another tenant's too (alias.go)
	careful atomic.Int64                // until when a batch may well have an id that was there, Unix ns
}

const (
	appendWorkers = 2 // the second one goes on when the first is slow: one large transaction costs less than two small ones
	appendSlow    = 20 * time.Millisecond
	appendWeight  = 768 // rows in one transaction, about
	largeWeight   = 192 // from there on a transaction does not wait for more jobs, and the next one runs beside it
	busyWeight    = 24  // from there on the next transaction waits; see package groupcommit
)

const (
	appendBytes     = 2 << 20   // event data in one transaction, about
	bytesPerWeight  = 4 << 10   // event data that counts as a row towards busyWeight and largeWeight
	largeEventBytes = 128 << 10 // average event size from which a job uses appender.large
)

func startAppender(s *Store) *appender {
	a := &appender{s: s, jobs: make(chan *appendJob), large: make(chan *appendJob), alone: make(chan *appendJob), locked: newLockedKeys(s),
		turn: make(chan struct{}, 1), quit: make(chan struct{}), gone: make(chan struct{})}
	var workers sync.WaitGroup
	small := &gatherer{jobs: a.jobs}
	for range appendWorkers {
		workers.Go(func() { a.work(small, a.turn) })
	}
	workers.Go(func() { a.work(&gatherer{jobs: a.large}, make(chan struct{}, 1)) })
	workers.Go(a.workAlone)
	go func() {
		workers.Wait()
		close(a.gone)
	}()
	return a
}

// stop finishes the jobs that wait.
func (a *appender) stop() {
	close(a.quit)
	<-a.gone
}

func (a *appender) do(ctx context.Context, j *appendJob) error {
	if !a.locked.some.Load() {
		if err := a.submit(j); err == nil || !storage.IsLocked(err) {
			return err
		}
	}
	return a.storeAroundLocks(ctx, j)
}

// submit passes a job to a worker, and waits for its result.
func (a *appender) submit(j *appendJob) error {
	queue := a.jobs
	switch {
	case j.alone:
		queue = a.alone
	case j.dataBytes() > largeEventBytes*len(j.items):
		queue = a.large
	}
	select {
	case queue <- j:
		return <-j.done
	case <-a.gone:
		return errClosed
	}
}

func (a *appender) workAlone() {
	for {
		select {
		case j := <-a.alone:
			a.s.appendBatch([]*appendJob{j})
		case <-a.quit:
			return
		}
	}
}

func (a *appender) work(g *gatherer, turn chan struct{}) {
	mine := false
	for {
		if mine {
			<-turn
		}
		select {
		case turn <- struct{}{}:
			mine = true
		case <-time.After(appendSlow):
			mine = false
		}
		var first *appendJob
		select {
		case first = <-g.jobs:
		case <-a.quit:
			select {
			case first = <-g.jobs:
			default:
				return
			}
		}
		batch := g.gather(first)
		if mine && batch.large() { // otherwise the node and one backend would take turns
			<-turn
			mine = false
		}
		start := time.Now()
		if jobs := a.locked.screen(batch.jobs); len(jobs) > 0 {
			a.s.appendBatch(jobs)
		}
		g.committed(batch, time.Since(start))
		if a.s.opt.OnBatch != nil {
			a.s.opt.OnBatch(BatchStats{Jobs: len(batch.jobs), Duration: time.Since(start)})
		}
	}
}
