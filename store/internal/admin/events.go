package admin

import (
	"context"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// events reads events without their data.
var events = source[surehook.Event]{what: "event", from: `events e`, columns: eventColumns, damaged: eventDamaged}

func eventDamaged(e *surehook.Event, column string) string {
	row.MarkDamaged(e, column)
	return e.ID
}

func eventColumns(e *surehook.Event) columns {
	return append(columns{
		{"key", &e.Key}, {"tenant", &e.Tenant}, {"partner", &e.Partner}, {"id", &e.ID}, {"type", &e.Type}, {"identity", &e.Identity},
		{"owner", &e.Owner}, {"sequence", &e.Sequence}, {"subjects", &e.Subjects}, {"occurred_at", &e.OccurredAt}, {"created_at", &e.CreatedAt},
		{"trace", &e.Trace}, {"alias", &e.Alias}, {"api_version", &e.APIVersion}, {"data IS NULL", &e.Erased},
		{"message", encoded(&e.Message, nil, row.ParseMessage)}, {"deliver_at", &e.DeliverAt}, {"canceled_at", &e.CanceledAt},
		{"webhook_ids", encoded(&e.WebhookIDs, nil, func(text string) ([]string, error) { return row.ParseWebhookIDs(text), nil })},
	}.of("e"), columns{{`coalesce(e.about, '')`, &e.About}}...)
}

// eventsByKey reads those of some events that exist and meet the conditions of where.
func eventsByKey(tx HistoryTx, keys []int64, where Query) (map[int64]*surehook.Event, error) {
	found := make(map[int64]*surehook.Event, len(keys))
	if len(keys) == 0 {
		return found, nil
	}
	rows, err := events.scan(tx, func(dest []any, visit func()) error {
		return tx.QueryByEvent(Lookup{Table: "events", Events: topKeys(len(keys), keys, nil), Where: where, Columns: events.names()}, dest, visit)
	})
	for _, e := range rows {
		found[e.Key] = e
	}
	return found, err
}

// eventTimeline returns the events of a filter's tenant, partner and time range, below a cursor.
func eventTimeline(tx HistoryTx, f surehook.EventFilter, cursor int64) (timeline, error) {
	keys, err := keysAround(tx, f.Since, f.Until, clockSlack)
	t := timeline{table: `events e`, key: `e.key`, keys: keys}
	t.scope.Within(`e.created_at`, f.Since, f.Until)
	t.scope.filter(`e.tenant = ? AND e.tenant <> ''`, f.Tenant) // the second half admits the partial index
	t.scope.filter(`e.partner = ? AND e.partner <> ''`, f.Partner)
	return t.after(cursor), err
}

// ofType selects events e by their type, or by a prefix with a wildcard. An empty pattern selects all.
func (q *Query) ofType(pattern string) {
	if prefix, ok := accept.TypePrefix(pattern); ok {
		q.Add(`substr(e.type, 1, ?) = ?`, len(prefix), prefix)
		return
	}
	q.filter(`e.type = ?`, pattern)
}

// aboutSubject selects events e that have a subject. An empty subject selects all.
func (q *Query) aboutSubject(subject string) {
	if subject != "" {
		q.Add(`replace(e.subjects, ?, '') <> e.subjects`, row.Item(subject))
	}
}

// ListEvents lists events without their data, newest first.
func (s Store) ListEvents(ctx context.Context, f surehook.EventFilter, p surehook.Page) ([]*surehook.Event, error) {
	return readHistory(ctx, s.db, func(tx HistoryTx) ([]*surehook.Event, error) {
		t, err := eventTimeline(tx, f, p.Cursor)
		if err != nil {
			return nil, err
		}
		t = t.through(f.Above)
		t.scope.ofType(f.Type)
		t.scope.aboutSubject(f.Subject)
		t.scope.inSchedule(f)
		t.scope.hideScheduled(f.For.HideScheduled)
		switch {
		case f.Endpoint != 0 || hasIndex(f.Status):
			return eventsOfDeliveries(tx, t, f, row.PageSize(p))
		case f.Status == surehook.Succeeded:
			return succeededEvents(tx, t, f.For, row.PageSize(p))
		}
		return events.along(tx, t, row.PageSize(p))
	})
}

// fill collects a page from batches of growing size. next examines up to n candidates
// below a key, and returns the matches, and the last candidate if there may be more.
func fill[T any](size int, below int64, next func(below int64, n int) (matches []T, last int64, err error)) ([]T, error) {
	var page []T
	for n := size; below != 0 && len(page) < size; n = storage.NextScanStep(n) {
		matches, last, err := next(below, n)
		if err != nil {
			return nil, err
		}
		page = append(page, matches...)
		below = last
	}
	return page[:min(size, len(page))], nil
}

// lastOf returns the last of n keys, or 0 if there are fewer.
func lastOf(keys []int64, n int) int64 {
	if len(keys) < n {
		return 0
	}
	return keys[n-1]
}

// inOrder returns the values that exist for some keys, in the order of the keys.
func inOrder[T any](keys []int64, values map[int64]*T) []*T {
	var out []*T
	for _, key := range keys {
		if v := values[key]; v != nil {
			out = append(out, v)
		}
	}
	return out
}

// eventsOfDeliveries starts from the deliveries that a filter selects, and reads their events in t.
func eventsOfDeliveries(tx HistoryTx, t timeline, f surehook.EventFilter, size int) ([]*surehook.Event, error) {
	set, err := receivers(tx, f.For, f.Endpoint, f.Tenant)
	if err != nil {
		return nil, err
	}
	return fill(size, t.keys.High, func(below int64, n int) ([]*surehook.Event, int64, error) {
		keys, err := deliveredEvents(tx, set, f.Status, t.keys.below(below), n)
		if err != nil {
			return nil, 0, err
		}
		found, err := eventsByKey(tx, keys, t.scope)
		return inOrder(keys, found), lastOf(keys, n), err
	})
}

// succeededEvents reads the events in t that succeeded at an endpoint that v may see.
func succeededEvents(tx HistoryTx, t timeline, v surehook.Viewer, size int) ([]*surehook.Event, error) {
	where := Query{Conds: succeeded}
	where.VisibleTo(v, `x.endpoint_key`)
	return fill(size, t.keys.High, func(below int64, n int) ([]*surehook.Event, int64, error) {
		rows, err := events.along(tx, t.after(below), n)
		if err != nil {
			return nil, 0, err
		}
		keys := keysOf(rows, func(e *surehook.Event) int64 { return e.Key })
		var key int64
		found := make(map[int64]bool)
		err = tx.QueryByEvent(Lookup{Table: "attempts", Events: keys, Where: where}, []any{&key}, func() { found[key] = true })
		return slices.DeleteFunc(rows, func(e *surehook.Event) bool { return !found[e.Key] }), lastOf(keys, n), err
	})
}

// EventBelow returns a key above which ListEvents has about n rows to examine, or 0 if
// it has fewer altogether.
func (s Store) EventBelow(ctx context.Context, f surehook.EventFilter, cursor int64, n int) (int64, error) {
	return readHistory(ctx, s.db, func(tx HistoryTx) (int64, error) {
		t, err := eventTimeline(tx, f, cursor)
		if err != nil {
			return 0, err
		}
		if f.Endpoint == 0 && !hasIndex(f.Status) {
			return t.nth(tx, n)
		}
		set, err := receivers(tx, f.For, f.Endpoint, f.Tenant)
		if err != nil {
			return 0, err
		}
		var key int64
		for _, index := range deliveryIndexes[f.Status] {
			keys, err := set.highest(tx, index, t.keys, n)
			if err != nil {
				return 0, err
			}
			key = max(key, lastOf(keys, n))
		}
		if hasIndex(f.Status) {
			return key, nil
		}
		attempt, err := endpointTimeline(f.Endpoint, t.keys).through(key).nth(tx, n)
		return max(key, attempt), err
	})
}
