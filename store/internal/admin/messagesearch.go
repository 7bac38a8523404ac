package admin

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// keySlack is how far the order of keys may deviate from the order of times. An attempt
// gets its key when it has ended, up to a lease after it started.
const keySlack = 2 * time.Minute

// searcher is one of the Svix API's lists.
type searcher[T any] interface {
	// timeline returns the rows to examine, regardless of cursor and direction.
	timeline(tx HistoryTx) (timeline, error)
	// matches reads the rows that pass the filter, from a part with at most n rows.
	matches(tx HistoryTx, part timeline, n int) ([]*T, error)
	// first reads the first row of a part, whether it passes the filter or not.
	first(tx HistoryTx, part timeline) (*T, error)
}

// search examines a list in steps, each in a snapshot of its own, until it has a page.
func search[T any](ctx context.Context, db DB, list searcher[T], s messagelog.Search) (page messagelog.Page[T], err error) {
	err = storage.ScanPage(s.Limit, s.ScanLimit, func(n int) (bool, error) {
		var rows []*T
		var resume *T
		var last int64
		err := db.ReadHistory(ctx, func(tx HistoryTx) error {
			rows = nil
			resume = nil
			t, err := list.timeline(tx)
			if err != nil {
				return err
			}
			t.ascending = s.Ascending
			t = t.after(s.Cursor)
			var count int
			if last, count, err = t.reach(tx, n); err != nil {
				return err
			}
			if count == 0 {
				return nil
			}
			if rows, err = list.matches(tx, t.through(last), n); err != nil {
				return err
			}
			if count == n && len(page.Rows)+len(rows) < s.Limit {
				t.keys = KeyRange{last, last + 1}
				resume, err = list.first(tx, t)
			}
			return err
		})
		if err != nil {
			return false, err
		}
		page.Rows = append(page.Rows, rows[:min(len(rows), s.Limit-len(page.Rows))]...)
		page.Resume = resume
		s.Cursor = last
		return resume == nil, nil
	})
	return page, err
}

// between narrows t to the rows whose column is strictly between two times. A zero time is no bound.
func (t timeline) between(tx HistoryTx, column string, after, before time.Time) (timeline, error) {
	keys, err := keysAround(tx, after, before, keySlack)
	t.keys = KeyRange{max(t.keys.Low, keys.Low), min(t.keys.High, keys.High)}
	if !after.IsZero() {
		t.scope.Add(column+` > ?`, after.UnixMilli())
	}
	t.scope.Within(column, time.Time{}, before)
	return t, err
}

func (m messageLog) Messages(ctx context.Context, s messagelog.Search) (messagelog.Page[messagelog.Message], error) {
	return search(ctx, m.db, messageList(s), s)
}

type messageList messagelog.Search

var messages = source[messagelog.Message]{what: "message", from: `events e`,
	columns: func(m *messagelog.Message) columns { return eventColumns(&m.Event) },
	damaged: func(m *messagelog.Message, column string) string { return eventDamaged(&m.Event, column) }}

func (l messageList) timeline(tx HistoryTx) (timeline, error) {
	t := timeline{table: `events e`, key: `e.key`, keys: AllKeys}
	t.scope.Add(`e.tenant = ? AND e.tenant <> ''`, l.Tenant)
	t.scope.hideScheduled(l.HideScheduled)
	if l.LastKey != 0 {
		t.keys.High = l.LastKey + 1
	}
	return t.between(tx, `e.occurred_at`, l.After, l.Before)
}

func (messageList) first(tx HistoryTx, part timeline) (*messagelog.Message, error) {
	return messages.first(messages.along(tx, part, 1))
}

func (l messageList) matches(tx HistoryTx, part timeline, n int) ([]*messagelog.Message, error) {
	rows, err := messages.along(tx, part.where(func(q *Query) { q.matchEvent(l.MessageFilter, l.OwnEvents) }), n)
	if err != nil {
		return nil, err
	}
	if l.Endpoint == 0 || len(rows) == 0 {
		return rows, nil
	}
	records, err := readDeliveries(tx, keysOf(rows, func(m *messagelog.Message) int64 { return m.Key }), atEndpoints(l.Endpoint, l.Endpoint))
	if err != nil {
		return nil, err
	}
	var out []*messagelog.Message
	for _, m := range rows {
		record := records[deliveryKey{m.Key, l.Endpoint}]
		record.describe(m)
		if l.wants(m.Status, record.latest()) {
			out = append(out, m)
		}
	}
	return out, nil
}

// wants reports whether a delivery passes the filter. latest is nil if it has no attempts.
func (l messageList) wants(status int, latest *attemptResult) bool {
	if l.StatusClass != nil && (latest == nil || latest.httpStatus/100*100 != *l.StatusClass) {
		return false
	}
	if l.Status != nil {
		return status == *l.Status
	}
	return l.Unqueued || status != messagelog.NotQueued
}

// latest returns the attempt with the highest number, preferring a success, or nil.
func (r deliveryRecord) latest() *attemptResult {
	if len(r.attempts) == 0 {
		return nil
	}
	return new(slices.MaxFunc(r.attempts, func(a, b attemptResult) int {
		return cmp.Or(cmp.Compare(a.number, b.number), cmp.Compare(b.status, a.status))
	}))
}

// describe sets the fields of a message that are about its delivery.
func (r deliveryRecord) describe(m *messagelog.Message) {
	if r.pending == nil && r.canceledAt.IsZero() && len(r.attempts) == 0 {
		m.Status = messagelog.NotQueued
		return
	}
	if r.pending != nil {
		m.NextAttempt = r.pending.dueAt()
	}
	status, _ := r.status()
	m.Status = messagelog.StatusOf(status, r.pending != nil && r.pending.attempt > 0)
}

func (m messageLog) MessageAttempts(ctx context.Context, s messagelog.Search) (messagelog.Page[messagelog.Attempt], error) {
	return search(ctx, m.db, attemptList(s), s)
}

type attemptList messagelog.Search

func (l attemptList) timeline(tx HistoryTx) (timeline, error) {
	t := endpointTimeline(l.Endpoint, AllKeys)
	if l.Event != 0 {
		t = eventAttemptTimeline(tx, l.Event, l.Endpoint)
		t.scope.VisibleTo(surehook.Viewer{Tenant: l.Tenant}, `a.endpoint_key`)
	}
	return t.between(tx, `a.created_at`, l.After, l.Before)
}

func (attemptList) first(tx HistoryTx, part timeline) (*messagelog.Attempt, error) {
	from := attemptSource()
	a, err := from.first(from.along(tx, part, 1))
	if err != nil {
		return nil, err
	}
	return &messagelog.Attempt{Attempt: *a}, nil
}

func (l attemptList) matches(tx HistoryTx, part timeline, n int) ([]*messagelog.Attempt, error) {
	rows, err := attemptSource().along(tx, part.where(func(q *Query) {
		if l.Status != nil {
			q.Add(`CASE WHEN a.`+row.IsSucceeded+` THEN 0 ELSE 2 END = ?`, *l.Status)
		}
		if l.StatusClass != nil {
			q.Add(`a.http_status / 100 * 100 = ?`, *l.StatusClass)
		}
	}), n)
	if err != nil {
		return nil, err
	}
	var where Query
	where.matchEvent(l.MessageFilter, l.OwnEvents)
	where.hideScheduled(l.HideScheduled)
	found, err := nameEvents(tx, rows, where)
	var out []*messagelog.Attempt
	for _, a := range rows {
		if e := found[a.EventKey]; e != nil {
			out = append(out, &messagelog.Attempt{Attempt: *a, Event: e})
		}
	}
	return out, err
}

func (m messageLog) AttemptKey(ctx context.Context, s messagelog.Search, id ulid.ULID) (int64, error) {
	s.After = ulid.Time(id.Time()).Add(-time.Second)
	s.Before = s.After.Add(2 * time.Second)
	return readHistory(ctx, m.db, func(tx HistoryTx) (int64, error) {
		t, err := attemptList(s).timeline(tx)
		if err != nil {
			return 0, err
		}
		t.scope.Add(`a.id = ?`, id[:])
		a, err := attemptList(s).first(tx, t)
		if err != nil {
			return 0, err
		}
		return a.Key, nil
	})
}

func (m messageLog) Payloads(ctx context.Context, events []int64, maxBytes int) (map[int64][]byte, error) {
	return readHistory(ctx, m.db, func(tx HistoryTx) (map[int64][]byte, error) { return tx.Payloads(events, maxBytes) })
}

// matchEvent filters the event e. It leaves out Surehook's own events unless ownEvents is set.
func (q *Query) matchEvent(f surehook.MessageFilter, ownEvents bool) {
	if !ownEvents {
		q.Add(`coalesce(e.about, '') = '' AND e.type <> 'webhook.test'`)
	}
	q.filter(`e.partner = ?`, f.Partner)
	q.oneOf(`e.type`, f.Types)
	q.aboutSubject(f.Channel)
	if f.Tag != "" {
		q.Add(`replace(e.message, ?, '') <> e.message`, row.Item(row.TagPrefix+f.Tag))
	}
}

// oneOf selects rows whose column, which needs no escaping in JSON, is among the values, if there are any.
func (q *Query) oneOf(column string, values []string) {
	if len(values) > 0 {
		q.filter(`replace(?, '"' || `+column+` || '"', '') <> ?`, row.List(values))
	}
}

// beyond selects the rows past a search's cursor, and returns its ORDER BY clause.
func (q *Query) beyond(key string, s messagelog.Search) string {
	if s.Ascending {
		q.Add(key+` > ?`, s.Cursor)
		return ` ORDER BY ` + key
	}
	q.Before(key, s.Cursor)
	return ` ORDER BY ` + key + ` DESC`
}
