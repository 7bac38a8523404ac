package postgres

import (
	"context"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// CancelWatches implements admin.Tx.
func (t *adminTx) CancelWatches(endpoints []int64) error {
	if _, err := t.Now(); err != nil {
		return err
	}
	ids, err := t.s.ids.take(t.ctx, t.tx, len(endpoints))
	if err != nil {
		return err
	}
	for i := range ids {
		ids[i] = keyOf(t.now, ids[i])
	}
	_, err = t.Exec(`WITH w AS (
			SELECT x.key, n.endpoint_key, n.provider, n.watch FROM unnest($1::bigint[], $2::bigint[]) x(endpoint_key, key)
			JOIN surehook.sentinels n ON n.endpoint_key = x.endpoint_key WHERE n.watch <> ''
		), c AS (
			INSERT INTO surehook.watch_cancels (key, provider, watch, tries, retry_at) SELECT key, provider, watch, 0, 0 FROM w
		) UPDATE surehook.sentinels n SET watch = '' FROM w WHERE n.endpoint_key = w.endpoint_key`, endpoints, ids)
	return err
}

// sighting is a target of a batch's event that is a sentinel's.
type sighting struct {
	r      *ref
	target int // its place
}

func (x sighting) of() *storage.Target { return &x.r.item.Targets[x.target] }

// sightings are those of the events that were stored, in the batch's order.
func (b *appendBatch) sightings() []sighting {
	var out []sighting
	for i := range b.refs {
		if r := &b.refs[i]; r.state == stored {
			out = append(out, r.sightings()...)
		}
	}
	return out
}

func (r *ref) sightings() []sighting {
	var out []sighting
	for t := range r.item.Targets {
		if r.item.Targets[t].Match.Sentinel {
			out = append(out, sighting{r, t})
		}
	}
	return out
}

// left tells a target whose sentinel didn't take the event.
func (r *ref) left(target int) bool { return r.dropped != nil && r.dropped[target] }

// seen is what decides about a batch's sightings.
type seen struct {
	rows  map[int64]*surehook.Sentinel // live ones, as their locked rows are
	known map[int32]bool               // places of sightings whose event the sentinel had before
}

// see decides which of the sightings are their sentinels', and queues what follows.
// The sentinels' rows are locked until the commit, in one order for all: so counts are
// exact, and an id is seen once, whichever node it comes to.
func (s *Store) see(ctx context.Context, tx pgx.Tx, list []sighting, now int64, then *pgx.Batch) error {
	if len(list) == 0 {
		return nil
	}
	had, err := s.lockSeen(ctx, tx, list)
	if err != nil {
		return err
	}
	var endpoint, event []int64
	var id, tenant []string
	changed := make(map[int64]*surehook.Sentinel)
	var full []int64 // that have so many events that the older ones may be forgotten
	for i, x := range list {
		t, e := x.of(), x.r.item.Event
		n, mine := had.rows[t.EndpointKey], false
		if n != nil && (t.Match.Unwanted || !had.known[int32(i)]) {
			was := n.Status
			open := n.OpenClauses
			mine = t.Match.Apply(n, at(now))
			if mine || n.Status != was || n.OpenClauses != open {
				changed[t.EndpointKey] = n
			}
			if n.Status != was {
				x.r.ended = append(x.r.ended, t.EndpointKey)
			}
		}
		if !mine {
			if x.r.dropped == nil {
				x.r.dropped = make([]bool, len(x.r.item.Targets))
			}
			x.r.dropped[x.target] = true
			continue
		}
		endpoint, event, id, tenant = append(endpoint, t.EndpointKey), append(event, x.r.key), append(id, e.ID), append(tenant, e.Tenant)
		if n.Events%row.KnownEvents == 0 {
			full = append(full, t.EndpointKey)
		}
	}
	s.queueSeen(then, now, changed, full, endpoint, event, id, tenant)
	return nil
}

// lockSeen reads what decides. The second statement sees what those have
// committed that the first one waited for.
func (s *Store) lockSeen(ctx context.Context, tx pgx.Tx, list []sighting) (seen, error) {
	out := seen{rows: make(map[int64]*surehook.Sentinel), known: make(map[int32]bool)}
	place, endpoint := make([]int32, len(list)), make([]int64, len(list))
	id, tenant := make([]string, len(list)), make([]string, len(list))
	for i, x := range list {
		place[i], endpoint[i] = int32(i), x.of().EndpointKey
		id[i], tenant[i] = x.r.item.Event.ID, x.r.item.Event.Tenant
	}
	b := &pgx.Batch{}
	b.Queue(s.q(`SELECT n.endpoint_key, n.until_kind, n.until_at, n.until_count, n.status, n.events, n.last_event_at, n.open_clauses FROM surehook.sentinels n
		WHERE n.endpoint_key = ANY($1) AND (SELECT e.enabled AND NOT e.deleted FROM surehook.endpoints e WHERE e.key = n.endpoint_key)
		ORDER BY n.endpoint_key FOR UPDATE OF n`),
		slices.Compact(slices.Sorted(slices.Values(endpoint)))).Query(func(rows pgx.Rows) error {
		var n surehook.Sentinel
		_, err := pgx.ForEachRow(rows, []any{&n.EndpointKey, &n.Until.Kind, intoTime{&n.Until.At}, &n.Until.Count, &n.Status, &n.Events, intoTime{&n.LastEventAt}, &n.OpenClauses}, func() error {
			row := n
			out.rows[n.EndpointKey] = &row
			return nil
		})
		return err
	})
	b.Queue(s.q(`SELECT x.n FROM unnest($1::int[], $2::bigint[], $3::text[], $4::text[]) x(n, endpoint_key, event_id, tenant)
		WHERE EXISTS (SELECT FROM surehook.sentinel_events y WHERE y.endpoint_key = x.endpoint_key AND y.event_id = x.event_id AND y.tenant = x.tenant OFFSET 0)`),
		place, endpoint, id, tenant).Query(func(rows pgx.Rows) error {
		var n int32
		_, err := pgx.ForEachRow(rows, []any{&n}, func() error {
			out.known[n] = true
			return nil
		})
		return err
	})
	return out, tx.SendBatch(ctx, b).Close()
}

// queueSeen writes what was decided.
func (s *Store) queueSeen(then *pgx.Batch, now int64, changed map[int64]*surehook.Sentinel, full, endpoint, event []int64, id, tenant []string) {
	if len(changed) > 0 {
		keys := slices.Sorted(maps.Keys(changed))
		events, last, status, ended := make([]int64, len(keys)), make([]int64, len(keys)), make([]string, len(keys)), make([]string, len(keys))
		open := make([]int64, len(keys))
		for i, key := range keys {
			n := changed[key]
			open[i] = n.OpenClauses
			events[i], last[i], status[i], ended[i] = n.Events, millis(n.LastEventAt), string(n.Status), string(n.Ended)
		}
		then.Queue(s.q(`UPDATE surehook.sentinels n SET events = x.events, last_event_at = x.last, status = x.status, ended = x.ended, open_clauses = x.open_clauses,
			settled = n.settled AND x.ended = '', ended_at = CASE WHEN x.ended = '' THEN n.ended_at ELSE $6 END
			FROM unnest($1::bigint[], $2::bigint[], $3::bigint[], $4::text[], $5::text[], $7::bigint[]) x(key, events, last, status, ended, open_clauses)
			WHERE n.endpoint_key = ANY(ARRAY[x.key])`), keys, events, last, status, ended, now, open)
	}
	if len(endpoint) > 0 {
		then.Queue(s.q(`INSERT INTO surehook.sentinel_events (endpoint_key, event_key, event_id, tenant)
			SELECT * FROM unnest($1::bigint[], $2::bigint[], $3::text[], $4::text[])`), endpoint, event, id, tenant)
	}
	if len(full) > 0 {
		then.Queue(s.q(`DELETE FROM surehook.sentinel_events x USING unnest($1::bigint[]) f(key) CROSS JOIN LATERAL (
				SELECT y.event_key FROM surehook.sentinel_events y WHERE y.endpoint_key = f.key ORDER BY y.event_key DESC LIMIT 1 OFFSET $2) o
			WHERE x.endpoint_key = ANY(ARRAY[f.key]) AND x.event_key <= o.event_key
				AND NOT EXISTS (SELECT FROM surehook.pending p WHERE p.event_key = x.event_key AND p.endpoint_key = x.endpoint_key OFFSET 0)`), full, row.KnownEvents)
	}
}

// AddMatches implements storage.Sentinels.
func (s *Store) AddMatches(ctx context.Context, ev *surehook.Event, targets []storage.Target) (storage.Appended, error) {
	var out storage.Appended
	item := storage.Append{Event: ev, Targets: targets}
	err := s.change(ctx, func(ctx context.Context, tx pgx.Tx) error {
		out = storage.Appended{EventKey: ev.Key}
		found, err := s.replayEvents(ctx, tx, []int64{ev.Key})
		if e, there := found[ev.Key]; err != nil || !there || !e.deliverable() {
			return err // it is gone, erased or canceled: nothing is to be delivered of it
		}
		now, err := s.now(ctx, tx)
		if err != nil {
			return err
		}
		ids, err := s.ids.take(ctx, tx, len(targets))
		if err != nil {
			return err
		}
		b := &appendBatch{ms: now, refs: []ref{{item: &item, out: &out, ids: ids, key: ev.Key, sequence: ev.Sequence, state: stored, epoch: s.Lease().Epoch}}}
		rest := &pgx.Batch{}
		if err := s.see(ctx, tx, b.refs[0].sightings(), now, rest); err != nil {
			return err
		}
		s.queuePending(rest, b)
		s.answerStored(&b.refs[0], now)
		return tx.SendBatch(ctx, rest).Close()
	})
	return out, err
}

// TrimSentinel implements storage.Sentinels.
func (s *Store) TrimSentinel(ctx context.Context, endpoint int64, most, limit int) (ended int, more bool, err error) {
	err = s.change(ctx, func(ctx context.Context, tx pgx.Tx) (err error) {
		ended, more, err = admin.TrimSentinel(s.adminTx(ctx, tx), endpoint, most, limit)
		return err
	})
	return ended, more, err
}
