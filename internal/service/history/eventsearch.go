package history

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
)

const (
	// searchBytes is how much event data one page of a text search reads.
	searchBytes = 64 << 20

	// A text search holds this much in memory at a time.
	searchBatchEvents = 500
	searchBatchBytes  = 4 << 20
)

// textSearch fills one page with the events that have a text in their data, owner or identity.
//
// It matches here and not in SQL, because stored data may be compressed or escaped. It never
// reads data that the caller may not search, so such data affects neither matches nor cursors.
type textSearch struct {
	s       *Service
	caller  *access.Principal
	filter  surehook.EventFilter
	matcher textMatcher
	limit   int

	deadline  time.Time
	bytesLeft int
	cursor    int64 // every event from this key upward has been examined
	matches   []*surehook.Event
	excerpts  map[int64]*TextMatch // nil if the caller wants none
}

// textQuery is a text to find. Unless excerpts is nil, the search adds each match to it, by the event's key.
type textQuery struct {
	text     string
	excerpts map[int64]*TextMatch
}

// searchText is searchEvents with a text to find.
func (s *Service) searchText(ctx context.Context, c *access.Principal, f surehook.EventFilter, q textQuery, p surehook.Page) (rows []*surehook.Event, resume int64, err error) {
	t := &textSearch{s: s, caller: c, filter: f, matcher: newTextMatcher(q.text), limit: p.Limit, excerpts: q.excerpts,
		deadline: time.Now().Add(storage.ScanTimeLimit), bytesLeft: searchBytes, cursor: p.Cursor}
	scanLimit := s.scanLimit
	if filterLimit := s.eventScanLimit(f); filterLimit > 0 {
		scanLimit = min(scanLimit, filterLimit)
	}
	err = storage.ScanPage(p.Limit, scanLimit, func(n int) (bool, error) { return t.step(ctx, n) })
	return t.matches, t.cursor, err
}

// step examines the next n rows. At the end of the list, it sets the cursor to 0.
func (t *textSearch) step(ctx context.Context, n int) (done bool, err error) {
	f := t.filter
	if f.Above, err = t.s.store.EventBelow(ctx, f, t.cursor, n); err != nil {
		return false, err
	}
	for {
		events, err := t.s.store.ListEvents(ctx, f, surehook.Page{Cursor: t.cursor, Limit: searchBatchEvents})
		if err != nil {
			return false, err
		}
		examined, err := t.examine(ctx, events)
		if err != nil {
			return false, err
		}
		if examined == len(events) && len(events) < searchBatchEvents {
			t.cursor = f.Above
			return t.cursor == 0 || t.finished(), nil
		}
		if t.finished() {
			return true, nil
		}
	}
}

// finished reports whether the page is full, or has used up its bytes or its time.
func (t *textSearch) finished() bool {
	return len(t.matches) == t.limit || t.bytesLeft <= 0 || time.Now().After(t.deadline)
}

// examine matches events in order until the page is full or it has read a batch of data.
// It returns how many it examined, which is at least one.
func (t *textSearch) examine(ctx context.Context, events []*surehook.Event) (int, error) {
	batchBytes := min(t.bytesLeft, searchBatchBytes)
	data, err := t.searchableData(ctx, events, batchBytes)
	if err != nil {
		return 0, err
	}
	for i, ev := range events {
		if t.match(*ev, data[ev.Key]) {
			t.add(ev, data[ev.Key])
		}
		t.cursor = ev.Key
		t.bytesLeft -= len(data[ev.Key])
		batchBytes -= len(data[ev.Key])
		if batchBytes <= 0 || len(t.matches) == t.limit {
			return i + 1, nil
		}
	}
	return len(events), nil
}

// searchableData reads the data that the caller may search, until it has at least maxBytes.
func (t *textSearch) searchableData(ctx context.Context, events []*surehook.Event, maxBytes int) (map[int64][]byte, error) {
	var keys []int64
	for _, ev := range events {
		searchable, err := t.s.policy.DataSearchable(ctx, t.caller, ev)
		if err != nil {
			return nil, err
		}
		if searchable {
			keys = append(keys, ev.Key)
		}
	}
	return Payloads(ctx, t.s.store, keys, maxBytes)
}

// add records a match. data is nil if the caller may not read it.
func (t *textSearch) add(ev *surehook.Event, data []byte) {
	t.matches = append(t.matches, ev)
	if t.excerpts == nil {
		return
	}
	withData := *ev
	withData.Data = data
	t.excerpts[ev.Key] = t.matcher.excerpt(ev.Owner, ev.Identity, messagelog.Payload(&withData))
}

func (t *textSearch) match(ev surehook.Event, data []byte) bool {
	if !t.caller.SeesEvent(&ev, t.s.policy.StoreNow()) {
		return false
	}
	if t.matcher.inText([]byte(ev.Owner)) || t.matcher.inText([]byte(ev.Identity)) {
		return true
	}
	ev.Data = data
	return t.matcher.inJSON(messagelog.Payload(&ev))
}
