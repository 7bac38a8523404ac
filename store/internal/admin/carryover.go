package admin

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// carryPage is the number of events that are compared at once.
const carryPage = 1000

// CarryOver implements storage.CarryOver.
type CarryOver struct {
	DB DB
	// Identity is a query for a text that the store shares only with its backups.
	Identity      string
	Store         carryOverStore
	Cancellations storage.Cancellations
	Deletion      storage.Deletion
	// EnqueueAgain moves all outbox rows but some to the end, as if they were enqueued now. It is nil
	// on SQLite, where no application enqueues while the store is closed.
	EnqueueAgain func(ctx context.Context, except []int64) error
}

type carryOverStore interface {
	storage.AuditLog
	storage.Eraser
	storage.History
	storage.Settings
}

// carrier implements storage.Carrier. A row that both stores have has the same key in both.
type carrier struct {
	source, target CarryOver
	opt            storage.CarryOptions
	pausedAt       time.Time
	lastChange     time.Time // of the source

	// The events that the target has accepted since the restore. Those that the source has
	// too, under another key, are in republished by that key.
	newer       []*surehook.Event
	republished map[int64]republishedEvent
}

// write changes the target, except in a dry run.
func (c *carrier) write(ctx context.Context, f func(Tx) error) error {
	if c.opt.DryRun {
		return nil
	}
	return c.target.DB.Write(ctx, f)
}

func (c *carrier) LastChange() time.Time { return c.lastChange }

func (c *carrier) Periods(ctx context.Context) error {
	var sides [2]map[string]int64
	for i, side := range []CarryOver{c.source, c.target} {
		text, err := side.Store.Setting(ctx, storage.PeriodsSetting)
		if err != nil && !isNotFound(err) {
			return err
		}
		_ = json.Unmarshal(text, &sides[i]) // a missing or damaged period is unknown
	}
	source, target := sides[0], sides[1]
	if source == nil {
		return nil
	}
	for flag, period := range target {
		if other, known := source[flag]; known && other != 0 && (period == 0 || period > other) {
			source[flag] = period
		}
	}
	text, err := json.Marshal(source)
	if err != nil {
		return err
	}
	return c.write(ctx, func(tx Tx) error { return writeSetting(tx, storage.PeriodsSetting, text) })
}

func (c *carrier) ReleaseUIDs(ctx context.Context, ep *surehook.Endpoint, tenant *surehook.Tenant) error {
	return c.write(ctx, func(tx Tx) error {
		_, err := tx.Exec(`UPDATE surehook.endpoints SET uid = '' WHERE uid = $1 AND uid <> '' AND tenant = $2 AND partner = $3 AND deleted = false`,
			ep.UID, ep.Tenant, ep.Partner)
		if err == nil && tenant != nil {
			_, err = tx.Exec(`UPDATE surehook.tenants SET uid = '' WHERE uid = $1 AND uid <> ''`, tenant.UID)
		}
		return err
	})
}

func (c *carrier) Audit(ctx context.Context, a *surehook.AuditEntry, complete bool) error {
	if complete {
		a.Target = c.sourceName()
	}
	return c.write(ctx, func(tx Tx) error { return Audit(tx, a) })
}

// eventPair is an event without its data in two stores. other is nil if the second store lacks it.
type eventPair struct{ own, other *surehook.Event }

// compareEvents calls f with pages of a store's events in a range, oldest first.
func compareEvents(ctx context.Context, own, other DB, keys KeyRange, where Query, f func([]eventPair) error) error {
	for {
		page, err := readHistory(ctx, own, func(tx HistoryTx) ([]*surehook.Event, error) { return eventsFrom(tx, keys, where, carryPage) })
		if err != nil || len(page) == 0 {
			return err
		}
		found, err := readHistory(ctx, other, func(tx HistoryTx) (map[int64]*surehook.Event, error) {
			return eventsByKey(tx, keysOf(page, eventKey), Query{})
		})
		if err != nil {
			return err
		}
		pairs := make([]eventPair, len(page))
		for i, e := range page {
			pairs[i].own = e
			if o := found[e.Key]; o != nil && o.ID == e.ID && o.Tenant == e.Tenant {
				pairs[i].other = o
			}
		}
		if err := f(pairs); err != nil {
			return err
		}
		keys.Low = page[len(page)-1].Key + 1
	}
}

func eventKey(e *surehook.Event) int64 { return e.Key }

// eventsFrom reads the first n events of a range.
func eventsFrom(tx HistoryTx, keys KeyRange, where Query, n int) (page []*surehook.Event, err error) {
	err = tx.Walk(keys, true, func(part KeyRange) (bool, error) {
		q := where.Clone()
		q.InRange(`e.key`, part)
		rest := q.Where() + ` ORDER BY e.key LIMIT ` + q.Arg(n-len(page))
		found, err := events.all(tx, rest, q.Args...)
		page = append(page, found...)
		return len(page) == n, err
	})
	return page, err
}

// eachSourcePage is compareEvents for the source's events, with progress. It also pairs the republished events.
func (c *carrier) eachSourcePage(ctx context.Context, keys KeyRange, f func([]eventPair) error) error {
	examined := 0
	return compareEvents(ctx, c.source.DB, c.target.DB, keys, Query{}, func(pairs []eventPair) error {
		for i, p := range pairs {
			if p.other == nil {
				pairs[i].other = c.republished[p.own.Key].again
			}
		}
		examined += len(pairs)
		c.opt.Progress(examined)
		return f(pairs)
	})
}

// endpointKeys maps the keys of the source's endpoints to those of the target's. It leaves out the
// endpoints that the target lacks, and with live also those that either store has deleted.
func (c *carrier) endpointKeys(ctx context.Context, live bool) (map[int64]int64, error) {
	byID := func(tx Tx) (map[string]int64, error) {
		keys := map[string]int64{}
		var id string
		var key int64
		var deleted bool
		err := tx.Query(`SELECT id, key, deleted FROM surehook.endpoints`, nil, []any{&id, &key, &deleted}, func() {
			if !live || !deleted {
				keys[id] = key
			}
		})
		return keys, err
	}
	source, err := readValue(ctx, c.source.DB, byID)
	if err != nil {
		return nil, err
	}
	target, err := readValue(ctx, c.target.DB, byID)
	mapped := map[int64]int64{}
	for id, key := range source {
		if there, ok := target[id]; ok {
			mapped[key] = there
		}
	}
	return mapped, err
}

// pendingOf lists the pending deliveries of some events.
func pendingOf(ctx context.Context, db DB, events []int64) ([]storage.DeliveryKey, error) {
	return readValue(ctx, db, func(tx Tx) (all []storage.DeliveryKey, err error) {
		var d storage.DeliveryKey
		err = tx.Query(`SELECT event_key, endpoint_key FROM surehook.pending WHERE event_key = ANY($1::bigint[]) ORDER BY 1, 2`,
			[]any{events}, []any{&d.Event, &d.Endpoint}, func() { all = append(all, d) })
		return all, err
	})
}

func (c *carrier) Changes(ctx context.Context) (changes []surehook.AuditEntry, err error) {
	for page := (surehook.Page{Limit: carryPage}); ; {
		entries, err := c.source.Store.ListAudit(ctx, "", page)
		if err != nil {
			return nil, err
		}
		keys := keysOf(entries, func(a surehook.AuditEntry) int64 { return a.Key })
		shared, err := values(auditLog.list(ctx, c.target.DB, `WHERE key = ANY($1::bigint[])`, keys))
		if err != nil {
			return nil, err
		}
		sharedAt := map[int64]time.Time{}
		for _, a := range shared {
			sharedAt[a.Key] = a.At
		}
		// It reads the rest of the page too, because entries do not commit in the order of their keys.
		older := len(entries) < page.Limit
		for _, a := range entries {
			if sharedAt[a.Key].Equal(a.At) {
				older = true
			} else {
				changes = append(changes, a)
			}
		}
		if older {
			slices.Reverse(changes)
			return changes, nil
		}
		page.Cursor = keys[len(keys)-1]
	}
}
