package outbox

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"time"

	"github.com/surehook/surehook/internal/source"
)

// A rival is a reader of the table that this store's lease has not elected, such as a staging
// copy of the installation. ADR 0046 has the reasons for the design.
//
// A reader with a valid lease leaves a marker on the application's database, which needs no
// privilege and expires by itself. Another marker, or rows that vanish, show a rival, but only
// once this node has had the lease for so long that its predecessor cannot be the cause.
const (
	// markerSlot is the unit of a marker's age. A marker is visible for one or two slots.
	markerSlot = 10 * time.Second
	// markersExpired is how long a node must have had the lease before a marker shows a rival.
	markersExpired = 2*markerSlot + 5*time.Second
	// predecessorStopped is the same for a vanished row.
	predecessorStopped = 10 * time.Second

	// A rival is reported for so long after its marker was seen, or after rows vanished again.
	markerMemory   = time.Minute
	vanishedMemory = 10 * time.Minute
	// One DELETE by an operator can take rows from two batches, but not this far apart.
	vanishedApart = 2 * time.Second
)

var errRival = source.WithReason(source.ReasonSecondReader, errors.New(
	"another Surehook installation or source reads this table too, so each gets only some of the events; stop the one that should not read it"))

// marker identifies a reader to its rivals. Its parts are safe to put into SQL.
type marker struct {
	table  string // the same for all readers of a table
	reader string
}

func shortDigest(text string) string {
	digest := sha256.Sum256([]byte(text))
	return hex.EncodeToString(digest[:5])
}

// rivals is what a source knows of other readers. It outlasts connections.
type rivals struct {
	reader string // of this process's markers

	markerAt     time.Time // when a rival's marker was last seen
	vanishedAt   time.Time // when rows last vanished
	vanishedOnce time.Time // the first time of a series
	repeated     bool      // they have vanished more than once in the series

	admitted bool // the store is the table's reader; see mayRead
}

func newRivals() *rivals { return &rivals{reader: shortDigest(rand.Text())} }

func (r *rivals) rowsVanished(now time.Time) {
	if now.Sub(r.vanishedAt) >= vanishedMemory {
		r.vanishedOnce = now
	}
	r.vanishedAt = now
	r.repeated = now.Sub(r.vanishedOnce) >= vanishedApart
}

func (r *rivals) report(now time.Time) (warning string, failure error) {
	vanished := now.Sub(r.vanishedAt) < vanishedMemory
	switch {
	case now.Sub(r.markerAt) < markerMemory, vanished && r.repeated:
		return "", errRival
	case vanished:
		return "rows vanished while they were being read; if another source or Surehook installation reads this table, " +
			"events are split and doubled between them", nil
	}
	return "", nil
}

// announce renews this reader's marker, and looks for others.
func (c *consumer) announce(ctx context.Context) {
	tenure := c.opt.Lease.Tenure()
	if tenure == 0 {
		c.table.conn.withdraw(ctx)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	// The marker of this reader's previous connection can outlast it, and looks like a rival's.
	undisturbed := min(tenure, time.Since(c.connectedAt))
	if c.table.conn.meet(ctx, c.marker(), true) && undisturbed >= markersExpired {
		c.rivals.markerAt = time.Now()
	}
}

func (c *consumer) marker() marker {
	return marker{table: shortDigest(c.identity.server), reader: c.rivals.reader}
}
