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

// EndDeliveries implements storage.Queue.
func (s *Store) EndDeliveries(ctx context.Context, r storage.EndRequest) (storage.Ended, error) {
	var ended []storage.Delivery
	err := s.changeByIndex(ctx, func(ctx context.Context, tx pgx.Tx) error {
		ended = nil
		if _, err := tx.Exec(ctx, s.q(excludeAll), []int64{r.Endpoint}, s.opt.Schema+claimsOf); err != nil {
			return err
		}
		// The endpoint may have been enabled again since the caller checked.
		var live bool
		var now int64
		if err := tx.QueryRow(ctx, s.q(`SELECT surehook.clock(), `+endpointLive),
			r.Endpoint).Scan(&now, &live); err != nil || live {
			return err
		}
		before := now
		if !r.DueOnly {
			before = maxKey
		}
		var err error
		ended, err = admin.EndDue(s.adminTx(ctx, tx), r.Endpoint, before, r.Limit, func(rows []storage.Delivery, more int) error {
			if err := s.end(ctx, tx, r.Endpoint, rows, r.Code, now, !r.Discard, more); err != nil || !r.Discard {
				return err
			}
			return s.addCancellations(ctx, tx, r.Endpoint, rows, now)
		})
		return err
	})
	if err != nil {
		return storage.Ended{}, err
	}
	return admin.CountEnded(ctx, adminDB{s}, ended, r.CountTypes), nil
}

// EndDeliveries implements admin.Tx.
func (t *adminTx) EndDeliveries(rows []storage.Delivery, code surehook.Code, letters bool) error {
	return t.endByEndpoint(rows, code, letters, len(rows))
}

// endByEndpoint is end for rows of any endpoints. At each, it unparks no more rows than it has ended.
func (t *adminTx) endByEndpoint(rows []storage.Delivery, code surehook.Code, letters bool, more int) error {
	byEndpoint := make(map[int64][]storage.Delivery)
	for _, d := range rows {
		byEndpoint[d.EndpointKey] = append(byEndpoint[d.EndpointKey], d)
	}
	for _, endpoint := range slices.Sorted(maps.Keys(byEndpoint)) {
		now, err := t.Now()
		if err != nil {
			return err
		}
		group := byEndpoint[endpoint]
		if err := t.s.end(t.ctx, t.tx, endpoint, group, code, millis(now), letters, min(more, len(group))); err != nil {
			return err
		}
	}
	return nil
}

// end deletes locked rows. If letters is true, each leaves a dead letter, and an attempt that explains
// why no request was made. It then unparks about more of the rows that were waiting for them, and at
// least one in each sequence.
func (s *Store) end(ctx context.Context, tx pgx.Tx, endpoint int64, rows []storage.Delivery, code surehook.Code, now int64, letters bool, more int) error {
	if len(rows) == 0 {
		return nil
	}
	if err := admin.NoteEnded(s.adminTx(ctx, tx), rows, code, letters); err != nil {
		return err
	}
	events := make([]int64, len(rows))
	for i := range rows {
		events[i] = rows[i].EventKey
	}
	gone, err := tx.Query(ctx, s.q(`DELETE FROM surehook.pending WHERE endpoint_key = $1 AND event_key = ANY($2)
		RETURNING coalesce(order_key, 0), coalesce(inbox, (SELECT e.inbox FROM surehook.endpoints e WHERE e.key = $1), 0)`), endpoint, events)
	if err != nil {
		return err
	}
	var orders row.Sequences
	var order, inbox, its int64
	dropped := 0
	if _, err := pgx.ForEachRow(gone, []any{&order, &its}, func() error {
		orders.Add(endpoint, order)
		if its != 0 {
			inbox, dropped = its, dropped+1
		}
		return nil
	}); err != nil {
		return err
	}
	if err := s.dropped(ctx, tx, inbox, dropped); err != nil {
		return err
	}
	if letters {
		if err := s.endLetters(ctx, tx, endpoint, rows, code, now); err != nil {
			return err
		}
	}
	return s.unpark(ctx, tx, orders, now, more)
}

func (s *Store) endLetters(ctx context.Context, tx pgx.Tx, endpoint int64, rows []storage.Delivery, code surehook.Code, now int64) error {
	ids, err := s.ids.take(ctx, tx, 2*len(rows))
	if err != nil {
		return err
	}
	names, err := admin.ExpiredNames(s.adminTx(ctx, tx), rows, code)
	if err != nil {
		return err
	}
	attempts, dead := make([]*surehook.Attempt, len(rows)), make([]letter, len(rows))
	for i, d := range rows {
		attempts[i] = &surehook.Attempt{Key: keyOf(now, ids[2*i]), ID: newAttemptID(now), EventKey: d.EventKey, EndpointKey: endpoint,
			Number: d.Attempt + 1, Status: surehook.AttemptDead, Code: code, CreatedAt: at(now), ResponseRecord: names[d.EventKey]}
		dead[i] = letter{key: keyOf(now, ids[2*i+1]), event: d.EventKey, endpoint: endpoint, pending: d.ID, code: code, attempts: d.Attempt + 1, replayed: d.FirstAttempt > 1}
	}
	if _, err := s.insertAttempts(ctx, tx, attempts); err != nil {
		return err
	}
	return s.insertLetters(ctx, tx, dead, now)
}
