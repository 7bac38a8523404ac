package admin

import (
	"context"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

var deadLetters = source[surehook.DeadLetter]{what: "dead letter", from: `dead_letters d`, columns: func(d *surehook.DeadLetter) columns {
	return columns{
		{"d.key", &d.Key}, {"d.event_key", &d.EventKey}, {"d.endpoint_key", &d.EndpointKey}, {"d.code", (*string)(&d.Code)},
		{"d.http_status", &d.HTTPStatus}, {"d.attempts", &d.Attempts}, {"d.created_at", &d.CreatedAt},
		{"(SELECT w.id FROM surehook.endpoints w WHERE w.key = d.endpoint_key)", &d.EndpointID},
		{"(SELECT w.deleted FROM surehook.endpoints w WHERE w.key = d.endpoint_key)", &d.EndpointDeleted},
	}
}}

// ListDeadLetters lists the dead letters that match f, newest first.
func (s Store) ListDeadLetters(ctx context.Context, f surehook.DeadLetterFilter, p surehook.Page) ([]surehook.DeadLetter, error) {
	return values(readHistory(ctx, s.db, func(tx HistoryTx) ([]*surehook.DeadLetter, error) {
		window, err := keysAround(tx, f.Since, f.Until, clockSlack)
		if err != nil {
			return nil, err
		}
		set, err := receivers(tx, f.For, f.Endpoint, f.Tenant)
		if err != nil {
			return nil, err
		}
		return fill(row.PageSize(p), window.below(p.Cursor).High, func(below int64, n int) ([]*surehook.DeadLetter, int64, error) {
			keys, err := set.highest(tx, deadLetterIDs, window.below(below), n)
			if err != nil {
				return nil, 0, err
			}
			letters, err := readDeadLetters(tx, keys, f)
			return letters, lastOf(keys, n), err
		})
	}))
}

// deadLetterScanner implements storage.DeadLetters.
type deadLetterScanner struct{ db DB }

func (s deadLetterScanner) ScanDeadLetters(ctx context.Context, f surehook.DeadLetterFilter, after storage.DeadLetterPosition, limit int) ([]surehook.DeadLetter, storage.DeadLetterPosition, error) {
	var next storage.DeadLetterPosition
	letters, err := values(readHistory(ctx, s.db, func(tx HistoryTx) ([]*surehook.DeadLetter, error) {
		set, err := receivers(tx, f.For, f.Endpoint, f.Tenant)
		if err != nil {
			return nil, err
		}
		// Two index ranges: the rest of the position's endpoint, and then later endpoints.
		var rest, later Query
		rest.Add(`endpoint_key = ? AND event_key > ?`, after.Endpoint, after.Event)
		later.Add(`endpoint_key > ?`, after.Endpoint)
		later.Among(`endpoint_key`, set)
		ranges := []Query{later}
		if set.All || slices.Contains(set.Keys, after.Endpoint) {
			ranges = []Query{rest, later}
		}
		var keys []int64
		var key int64
		for _, q := range ranges {
			sql := `SELECT key, endpoint_key, event_key FROM surehook.dead_letters` + q.Where() + ` ORDER BY endpoint_key, event_key LIMIT ` + q.Arg(limit-len(keys))
			if err := tx.Query(sql, q.Args, []any{&key, &next.Endpoint, &next.Event}, func() { keys = append(keys, key) }); err != nil {
				return nil, err
			}
		}
		if len(keys) < limit {
			next = storage.DeadLetterPosition{}
		}
		return readDeadLetters(tx, keys, f)
	}))
	return letters, next, err
}

// DeadLetter finds a dead letter by its key.
func (s Store) DeadLetter(ctx context.Context, key int64) (*surehook.DeadLetter, error) {
	return deadLetters.first(readHistory(ctx, s.db, func(tx HistoryTx) ([]*surehook.DeadLetter, error) {
		return readDeadLetters(tx, []int64{key}, surehook.DeadLetterFilter{})
	}))
}

// readDeadLetters reads those of some dead letters that match a filter's time range and tenant.
func readDeadLetters(tx HistoryTx, keys []int64, f surehook.DeadLetterFilter) ([]*surehook.DeadLetter, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	var q, ofTenant Query
	q.anyOf(`d.key`, keys)
	q.Within(`d.created_at`, f.Since, f.Until)
	letters, err := deadLetters.all(tx, q.Where()+` ORDER BY d.key DESC`, q.Args...)
	if err != nil {
		return nil, err
	}
	ofTenant.filter(`e.tenant = ?`, f.Tenant)
	found, err := eventsByKey(tx, keysOf(letters, func(d *surehook.DeadLetter) int64 { return d.EventKey }), ofTenant)
	if err != nil {
		return nil, err
	}
	statuses, err := scheduleStatuses(tx, found)
	for _, d := range letters {
		if e := found[d.EventKey]; e != nil {
			d.EventPartner = e.Partner
			d.EventID = e.ID
			d.EventType = e.Type
			d.EventTenant = e.Tenant
			d.EventSchedule = statuses[e.Key]
		}
	}
	if f.Tenant != "" {
		letters = slices.DeleteFunc(letters, func(d *surehook.DeadLetter) bool { return found[d.EventKey] == nil })
	}
	return letters, err
}

// DiscardDeadLetters implements storage.DeadLetters.
func (s Store) DiscardDeadLetters(ctx context.Context, keys []int64, a *surehook.AuditEntry) (int, error) {
	var discarded int64
	err := s.db.Write(ctx, func(tx Tx) (err error) {
		discarded, err = tx.Exec(`DELETE FROM surehook.dead_letters WHERE key = ANY($1::bigint[])`, keys)
		if err != nil {
			return err
		}
		if discarded == 0 {
			return nil
		}
		return Audit(tx, a)
	})
	return int(discarded), err
}
