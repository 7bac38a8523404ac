package outbox

import (
	"context"
	"fmt"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/source"
)

// A row's event goes only to the store that takes the row, so a store must be admitted before it
// reads. Its role keeps that decision across restarts. ADR 0046 has the reasons for the design.

// The warnings of a source that is not admitted yet.
const (
	awaitsEndpoint = "the source takes no row until this store has an endpoint; create one, or check that the server runs on the right store"
	awaitsRival    = "the source waits to see whether another installation reads the table"
)

func errExcluded(name string) error {
	return source.WithReason(source.ReasonSecondReader, fmt.Errorf(
		"this store is new to the table or a copy, and has seen another Surehook installation read it, so it takes no row; "+
			`remove the source here, or remove it there and run "surehook sources take-over %s"`, name))
}

func admissionError(err error) error {
	return source.WithReason(source.ReasonStore, fmt.Errorf("checking whether this store reads the table: %w", err))
}

// role returns the store's role, and an error if it is excluded.
func (c *consumer) role(ctx context.Context) (storage.OutboxRole, error) {
	return c.checkRole(c.opt.Intake.OutboxRole(ctx, c.opt.Source.OutboxRef()))
}

// changeRole is role after a change, which has no effect if another node or an admin was first.
func (c *consumer) changeRole(ctx context.Context, from, to storage.OutboxRole) (storage.OutboxRole, error) {
	return c.checkRole(c.opt.Intake.ChangeOutboxRole(ctx, c.opt.Source.OutboxRef(), from, to))
}

func (c *consumer) checkRole(role storage.OutboxRole, err error) (storage.OutboxRole, error) {
	if err != nil {
		return role, admissionError(err)
	}
	if role == storage.RoleExcluded {
		return role, errExcluded(c.opt.Source.Name)
	}
	return role, nil
}

// mayRead reports whether this node, which has the lease, can start to read.
func (c *consumer) mayRead(ctx context.Context) (bool, error) {
	if c.rivals.admitted {
		return true, nil
	}
	role, err := c.role(ctx)
	if err != nil {
		return false, err
	}
	if alone, err := c.checkRivals(ctx, role); !alone {
		c.awaits = awaitsRival
		return false, err
	}
	if role != storage.RoleReader {
		if ready, err := c.readyToStart(ctx); !ready {
			c.awaits = awaitsEndpoint
			return false, err
		}
	}
	role, err = c.changeRole(ctx, role, storage.RoleReader)
	c.rivals.admitted = err == nil && role == storage.RoleReader
	return c.rivals.admitted, err
}

// checkRivals reports whether a store need not wait for another reader, and excludes the store if
// there certainly is one. Only a new or copied store yields. A restore, a move and a failover look
// like a copy, and pass at once because they find no marker.
func (c *consumer) checkRivals(ctx context.Context, role storage.OutboxRole) (alone bool, err error) {
	place, err := c.opt.Intake.SourceBookmark(ctx, placeName(c.opt.Source))
	if err != nil {
		return false, admissionError(err)
	}
	c.savedPlace = string(place)
	hasRead := place != nil
	copied := hasRead && c.savedPlace != c.opt.StorePlace()
	if role == storage.RoleAppointed || role == storage.RoleReader && !copied {
		return true, nil
	}
	looking, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	tenure := c.opt.Lease.Tenure()
	if !c.table.conn.meet(looking, c.marker(), false) {
		return looking.Err() == nil && time.Since(c.rivalAt) >= markersExpired, nil
	}
	c.rivalAt = time.Now()
	if !hasRead || tenure >= markersExpired { // otherwise the marker may be this store's own
		_, err = c.changeRole(ctx, role, storage.RoleExcluded)
	}
	return false, err
}

// readyToStart reports whether a store that is not the reader yet has an endpoint.
func (c *consumer) readyToStart(ctx context.Context) (bool, error) {
	found, err := c.opt.Intake.HasEndpoint(ctx)
	if err != nil {
		return false, admissionError(err)
	}
	if !found {
		return false, nil
	}
	_, err = c.table.anyPending(ctx) // a broken connection would have seen no marker either
	return err == nil, err
}

// deferAdmission schedules the next check like a poll, so that a waiting source costs no more than an idle one.
func (c *consumer) deferAdmission(started time.Time) {
	c.schedule(started, c.startedAt)
	if c.pause < standbyInterval {
		c.next = started.Add(standbyInterval)
	}
	c.table.conn.unchanged() // closes an idle SQLite file
	c.sleep()
}

// placeName names the bookmark with the place that the store had when it last read a source's
// table. A copy of the store has that bookmark, but another place. It must never change.
func placeName(c *source.Config) string { return "outbox_place_" + c.Name }

// savePlace only logs a failure, because the rows matter more. The next check tries again.
func (c *consumer) savePlace(ctx context.Context) {
	place := c.opt.StorePlace()
	if place == c.savedPlace {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if err := c.opt.Intake.SaveSourceBookmark(ctx, placeName(c.opt.Source), []byte(place), true); err != nil {
		c.opt.Logger.Debug("cannot store where the outbox table's reader runs", "error", err)
		return
	}
	c.savedPlace = place
}
