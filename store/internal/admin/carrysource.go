package admin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// This file starts a carry-over. A wrong source must be refused, because the operator
// deletes the replaced store after a success.

// CarryFrom implements storage.CarryOver.
func (c CarryOver) CarryFrom(ctx context.Context, source storage.CarryOver, opt storage.CarryOptions) (storage.Carrier, error) {
	other, ok := source.(interface{ carryOver() CarryOver })
	if !ok {
		return nil, fmt.Errorf("cannot carry over from a store of the type %T", source)
	}
	from := other.carryOver()
	var identities [2]string
	for i, side := range []CarryOver{c, from} {
		var err error
		identities[i], err = readValue(ctx, side.DB, func(tx Tx) (string, error) { return scalar[string](tx, "identity", side.Identity) })
		if err != nil {
			return nil, err
		}
	}
	if identities[0] != identities[1] {
		return nil, surehook.Errorf(surehook.Conflict, "the backup was not taken of that store; name the store that the restore has replaced")
	}
	pause, err := readValue(ctx, c.DB, readPause)
	if err != nil {
		return nil, err
	}
	if pause == nil {
		return nil, surehook.Errorf(surehook.Conflict, "the store to bring up to date is not paused, as a restored store would be; "+
			"check that you have not swapped the two stores, and otherwise run surehook pause on it first")
	}
	if opt.Progress == nil {
		opt.Progress = func(int) {}
	}
	work := &carrier{source: from, target: c, opt: opt, pausedAt: pause.Since, republished: map[int64]republishedEvent{}}
	newest, err := from.Store.ListEvents(ctx, surehook.EventFilter{}, surehook.Page{Limit: 1})
	if err != nil {
		return nil, err
	}
	if err := work.checkSource(ctx, newest); err != nil || len(newest) == 0 {
		return work, err
	}
	return work, work.findNewer(ctx, newest[0].Key)
}

// checkSource sets lastChange. newest has the source's newest event, if it has any.
func (c *carrier) checkSource(ctx context.Context, newest []*surehook.Event) error {
	entry, err := auditLog.list(ctx, c.source.DB, `WHERE action <> $1 ORDER BY key DESC LIMIT 1`, restoreAction)
	if err != nil {
		return err
	}
	for _, a := range entry {
		c.lastChange = a.At
	}
	for _, e := range newest {
		if e.CreatedAt.After(c.lastChange) {
			c.lastChange = e.CreatedAt
		}
	}
	done, err := c.target.Store.AuditOf(ctx, c.sourceName(), surehook.Page{Limit: carryPage})
	if err != nil {
		return err
	}
	if slices.ContainsFunc(done, func(a surehook.AuditEntry) bool { return a.At.Before(c.pausedAt) }) {
		return surehook.Errorf(surehook.Conflict, "that store was carried over after an earlier restore, and could now bring back what has been erased since; "+
			"name the store that the latest restore has replaced")
	}
	pause, err := readValue(ctx, c.source.DB, readPause)
	if err != nil || pause == nil || !pause.Restored || len(done) > 0 {
		return err
	}
	if news, err := c.hasNews(ctx, newest); err != nil || news {
		return err
	}
	return surehook.Errorf(surehook.Conflict, "that store is itself a backup or a restored one, and has nothing that the restored store lacks; "+
		"name the store that was last in use, which is the older file if you have restored twice")
}

// hasNews reports whether the target lacks the source's newest event, or one of its audit entries.
func (c *carrier) hasNews(ctx context.Context, newest []*surehook.Event) (bool, error) {
	changes, err := c.Changes(ctx)
	if err != nil || slices.ContainsFunc(changes, func(a surehook.AuditEntry) bool { return a.Action != restoreAction }) {
		return true, err
	}
	shared, err := readHistory(ctx, c.target.DB, func(tx HistoryTx) (map[int64]*surehook.Event, error) {
		return eventsByKey(tx, keysOf(newest, eventKey), Query{})
	})
	return len(shared) < len(newest), err
}

// sourceName is the target of a complete carry-over's audit entry.
func (c *carrier) sourceName() string {
	return "store until " + c.lastChange.UTC().Format(time.RFC3339Nano)
}

// republishedEvent is an event of the source that the target has accepted again.
type republishedEvent struct{ original, again *surehook.Event }

// findNewer sets newer and republished.
func (c *carrier) findNewer(ctx context.Context, lastOfSource int64) error {
	return compareEvents(ctx, c.target.DB, c.source.DB, KeyRange{lastOfSource + 1, AllKeys.High}, Query{}, func(pairs []eventPair) error {
		for _, p := range pairs {
			original, err := storage.AllowDamaged(c.source.Store.Event(ctx, &p.own.Tenant, p.own.ID))
			switch {
			case isNotFound(err):
				c.newer = append(c.newer, p.own)
			case err != nil:
				return err
			default:
				original.Data = nil
				c.republished[original.Key] = republishedEvent{original: original, again: p.own}
			}
		}
		return nil
	})
}

// carryOver lets CarryFrom find this part in the store that embeds it.
func (c CarryOver) carryOver() CarryOver { return c }
