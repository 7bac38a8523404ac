package outbox

import (
	"context"
	"fmt"
	"time"
)

const (
	// standbyInterval is how often a node that does not read consults the lease.
	standbyInterval = 500 * time.Millisecond
	// ReconnectInterval is how often the reader replaces its connection. That finds a database that
	// has moved or become read-only, which the polls of an empty table would never notice.
	// If the next poll is as far away, the reader keeps no connection.
	ReconnectInterval = time.Minute
)

// identity tells a table from any other, at whatever address. It can change when its server restarts.
type identity struct {
	lease  string // names the lease; nodes of all releases must agree on it
	server string // also tells apart servers that have the same settings
}

func (c *consumer) connect(ctx context.Context) error {
	t, err := openTable(ctx, c.opt.Source.Outbox, c.opt.MaxBytes)
	if err != nil {
		c.opt.Tables.record(c.opt.Source.Name, "")
		return err
	}
	return c.adopt(ctx, t)
}

// adopt verifies the setup on a new connection, and uses it. The reader keeps its state if the table is the same.
func (c *consumer) adopt(ctx context.Context, t *table) error {
	var id identity
	warnings, err := t.verify(ctx)
	if err == nil {
		id, err = t.fullIdentity(ctx)
	}
	c.opt.Tables.record(c.opt.Source.Name, id.server)
	if err != nil {
		t.conn.close()
		return err
	}
	if c.table != nil {
		defer c.table.conn.close() // last, so that a copy never finds the table without a marker
	}
	if c.table != nil && id == c.identity {
		t.skipped = c.table.skipped
	} else {
		c.reader = newReader(c.opt.MaxBytes)
		c.settledAt = c.startedAt // a first row after the start must not wait for a long idle interval
		c.opt.Lease.Cover(id.lease)
	}
	c.table = t
	c.identity = id
	c.warnings = warnings
	c.connectedAt = time.Now()
	c.asleep = false
	if c.reading {
		c.announce(ctx)
	}
	return nil
}

func (t *table) fullIdentity(ctx context.Context) (id identity, err error) {
	if id.lease, err = t.identity(ctx); err != nil {
		return id, err
	}
	id.server = id.lease
	if t.instance == "" {
		return id, nil
	}
	_ = t.query(ctx, t.instance, func(values [][]byte) { id.server += fmt.Sprintf(" %q", values) }) // a proxy may lack the functions
	return id, nil
}

// reconnect replaces a connection that is old or closed. If the server refuses a second one, as
// at its limit, the old one stays for as long as it passes the checks.
func (c *consumer) reconnect(ctx context.Context) error {
	if !c.asleep && time.Since(c.connectedAt) < c.opt.Reconnect {
		return nil
	}
	t, err := openTable(ctx, c.opt.Source.Outbox, c.opt.MaxBytes)
	if err == nil {
		err = c.adopt(ctx, t)
	} else if !c.asleep {
		c.connectedAt = time.Now()
		c.warnings, err = c.table.verify(ctx)
	}
	if err != nil {
		return err
	}
	if c.reading {
		c.savePlace(ctx)
	}
	return nil
}

// sleep closes the connection before a long pause, so that a serverless database can stop.
func (c *consumer) sleep() {
	if c.asleep || c.gauges.polled || c.pause < c.opt.Reconnect {
		return
	}
	c.table.conn.close()
	c.asleep = true
}

func (c *consumer) disconnect() {
	if c.table != nil {
		c.table.conn.close()
	}
	c.reader = reader{}
}

// followLease starts or stops reading when the lease has moved.
func (c *consumer) followLease(ctx context.Context) error {
	takesOver := c.table == nil && c.opt.Lease.Hold(ctx)
	if takesOver {
		if err := c.connect(ctx); err != nil {
			return err
		}
	}
	if c.table == nil || !c.opt.Lease.Hold(ctx) { // connecting can change the lease
		if c.table != nil {
			c.opt.Logger.Info("another node reads the outbox table; standing by")
		}
		c.disconnect()
		c.next = time.Now().Add(standbyInterval)
		return nil
	}
	if takesOver {
		c.opt.Logger.Info("taking over the outbox table")
	}
	if c.reading || c.asleep || time.Now().Before(c.next) { // prepare wakes the connection first
		return nil
	}
	return c.startReading(ctx)
}

func (c *consumer) startReading(ctx context.Context) error {
	started := time.Now()
	c.awaits = ""
	may, err := c.mayRead(ctx)
	if err != nil {
		return err
	}
	if !may {
		c.deferAdmission(started)
		return nil
	}
	c.reading = true
	c.savePlace(ctx)
	c.announce(ctx)
	return c.loadProof(ctx)
}
