package outbox

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/source"
)

const (
	// maxDeferred is the number of deferred rows that a poll can look past.
	maxDeferred = 100_000
	// deferredPause follows a retry in which no row was stored.
	deferredPause = 250 * time.Millisecond
)

// deferredRows are rows whose events could not be stored without holding up others. Polls look
// past them, and they are retried in batches of their own.
//
// They are retried in rounds. A row is tried once in a round, and only after the earlier rows
// of its owners, so no owner or tenant keeps another from its turn.
type deferredRows struct {
	order []*deferredRow // as they were read; compact removes those that are no longer in byKey
	byKey map[string]*deferredRow
	next  time.Time // of a retry
	stuck bool      // the last retry stored no row
}

type deferredRow struct {
	row
	sources.Deferral
	tried bool // in this round
}

func (d *deferredRows) count() int { return len(d.byKey) }

func (d *deferredRows) has(r row) bool { return d.byKey[r.key] != nil }

// add defers a row, or keeps it in its place if it was deferred before.
func (d *deferredRows) add(r row, why *sources.Deferral) {
	if known := d.byKey[r.key]; known != nil {
		known.Deferral = *why
		return
	}
	if d.byKey == nil {
		d.byKey = map[string]*deferredRow{}
	}
	r.event = nil
	added := &deferredRow{row: r, Deferral: *why}
	d.byKey[r.key] = added
	d.order = append(d.order, added)
}

func (d *deferredRows) remove(r row) { delete(d.byKey, r.key) }

func (d *deferredRows) compact() {
	if d.count() == 0 {
		*d = deferredRows{}
		return
	}
	d.order = slices.DeleteFunc(d.order, func(r *deferredRow) bool { return d.byKey[r.key] != r })
}

// owners returns the owners whose new rows must wait.
func (d *deferredRows) owners() map[sources.OwnerKey]bool {
	d.compact()
	owners := map[sources.OwnerKey]bool{}
	for _, r := range d.order {
		for _, owner := range r.Owners {
			owners[owner] = true
		}
	}
	return owners
}

// nextBatch returns the rows to retry, without their events. It is empty only if no row is deferred.
func (d *deferredRows) nextBatch() []row {
	d.compact()
	if rows := d.untried(); len(rows) > 0 {
		return rows
	}
	for _, r := range d.order {
		r.tried = false
	}
	return d.untried()
}

// untried takes the next batch of this round.
func (d *deferredRows) untried() []row {
	var rows []row
	size := 0
	passed := map[sources.OwnerKey]bool{}
	for _, r := range d.order {
		if len(rows) == batchRows || size >= batchBytes {
			break
		}
		if r.tried || slices.ContainsFunc(r.Owners, func(o sources.OwnerKey) bool { return passed[o] }) {
			for _, owner := range r.Owners {
				passed[owner] = true
			}
			continue
		}
		r.tried = true
		rows = append(rows, r.row)
		size += r.size
	}
	return rows
}

// retried sets the time of the next retry. A slow validation has already had the pause.
func (d *deferredRows) retried(stored int) {
	d.stuck = stored == 0
	d.next = time.Now()
	if d.stuck {
		d.next = d.next.Add(deferredPause)
	}
}

// report explains the deferred rows. It returns an error unless they only wait for a lock or for
// validation, and other rows can still pass them.
func (d *deferredRows) report(table source.Table) (warning string, failure error) {
	d.compact()
	for _, r := range d.order {
		if errors.Is(r.Cause, sources.ErrBehind) {
			continue
		}
		text := fmt.Sprintf("%d rows are deferred; %s waits because %s", d.count(), r.position(table), r.Cause)
		if !storage.IsLocked(r.Cause) && !errors.Is(r.Cause, sources.ErrSlowValidation) {
			return "", source.WithReason(source.ReasonStore, errors.New(text))
		}
		if warning == "" {
			warning = text
		}
	}
	if d.stuck && d.count() >= maxDeferred {
		return "", source.WithReason(source.ReasonMessages, fmt.Errorf("no later row can be read, because %s", warning))
	}
	return warning, nil
}
