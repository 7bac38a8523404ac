package outbox

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook/internal/server/broker"
)

const (
	// maxCount bounds the rows that a count reads.
	maxCount = 1_000_000
	// A count is repeated only after this time for each row that it reads, but at least once a minute.
	restPerRow = 500 * time.Microsecond
	maxRest    = time.Minute
)

// gauges has the latest measurements of a table.
type gauges struct {
	waiting      int64 // less the rows that were settled since the count
	waitingSince time.Time
	waitingAt    time.Time // when they were counted

	refused   int64
	refusedAt time.Time
	changed   bool // this reader has settled rows since refused was counted

	polled  bool // since the last inspection; otherwise the table is unchanged, or the source is idle or blocked
	watched bool // likewise, but without a query
}

func (g *gauges) noteQuery() {
	g.polled = true
	g.watched = true
}

// Inspect implements broker.Consumer.
func (c *consumer) Inspect(ctx context.Context) (broker.Report, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.reading {
		return c.report(), nil
	}
	if !c.asleep {
		if err := c.measure(ctx); err != nil {
			return broker.Report{}, err
		}
	}
	report := c.report()
	report.Lag = c.gauges.waiting
	report.RefusedRows = c.gauges.refused + int64(len(c.table.skipped))
	if report.Lag > 0 {
		report.LagAge = time.Since(c.gauges.waitingSince)
	}
	return report, nil
}

// measure queries an idle table only if it has been polled since the last time.
func (c *consumer) measure(ctx context.Context) error {
	if c.gauges.watched || !c.empty {
		c.announce(ctx)
	}
	if c.table.exposed != nil && c.gauges.polled { // the problem ends soon after its remedy
		if err := c.table.checkExposure(ctx); err != nil {
			return err
		}
	}
	if err := c.countWaiting(ctx); err != nil {
		return err
	}
	if err := c.countRefused(ctx); err != nil {
		return err
	}
	c.gauges.polled = false
	c.gauges.watched = false
	return nil
}

// report returns what is known without a query.
func (c *consumer) report() broker.Report {
	warnings := slices.Clone(c.warnings)
	if len(c.held.locked) > 0 {
		warnings = append(warnings, "some rows cannot be deleted or marked yet, because another transaction has locked them, or a trigger or constraint keeps them")
	}
	if c.reading && len(c.table.skipped) > 0 {
		first := c.table.skipped[slices.Min(slices.Collect(maps.Keys(c.table.skipped)))]
		warnings = append(warnings, fmt.Sprintf("%d refused rows are too large to mark, and are skipped until you delete them; %s was refused because %s",
			len(c.table.skipped), first.position(c.table.cfg.Table), first.reason))
	}
	rivalWarning, rivalFailure := c.rivals.report(time.Now())
	deferredWarning, deferredFailure := c.held.deferred.report(c.opt.Source.Outbox.Table)
	warnings = slices.DeleteFunc(append(warnings, c.awaits, rivalWarning, deferredWarning), func(text string) bool { return text == "" })
	failure := cmp.Or(rivalFailure, deferredFailure)
	if failure == nil && c.table != nil {
		failure = c.table.exposed
	}
	return broker.Report{Lag: -1, Warning: strings.Join(warnings, ". Also, "), Failure: failure}
}

// recent reports whether a count of some rows need not be repeated yet.
func recent(countedAt time.Time, rows int64) bool {
	return time.Since(countedAt) < min(time.Duration(rows)*restPerRow, maxRest)
}

func (c *consumer) countWaiting(ctx context.Context) error {
	g := &c.gauges
	started := time.Now()
	if c.empty {
		g.waiting = 0
		c.arrivals.clear()
		return nil
	}
	first, err := c.table.firstWaiting(ctx)
	if err != nil {
		return err
	}
	if !recent(g.waitingAt, g.waiting) {
		var last int64
		if g.waiting, last, err = c.table.countWaiting(ctx); err != nil {
			return err
		}
		g.waitingAt = started
		c.arrivals.add(last, started)
	}
	g.waitingSince = c.arrivals.since(first.id, started)
	if created := started.Add(-first.age); created.Before(g.waitingSince) {
		g.waitingSince = created
	}
	return nil
}

func (c *consumer) countRefused(ctx context.Context) error {
	g := &c.gauges
	t := c.table
	if g.polled {
		if err := t.recheckSkipped(ctx); err != nil {
			return err
		}
	}
	if g.refusedCurrent() {
		return nil
	}
	if err := t.query(ctx, fmt.Sprintf(t.countRefused, t.indexed, maxCount), func(values [][]byte) { g.refused = number(values[0]) }); err != nil {
		return err
	}
	g.changed = false
	g.refusedAt = time.Now()
	return nil
}

// refusedCurrent reports whether the refused rows need not be counted. That count can read the waiting rows too.
func (g *gauges) refusedCurrent() bool {
	if g.refusedAt.IsZero() {
		return false
	}
	if g.changed {
		return recent(g.refusedAt, g.waiting+g.refused)
	}
	if g.refused == 0 && time.Since(g.refusedAt) < maxRest { // normally only this reader refuses rows
		return true
	}
	return !g.polled || recent(g.refusedAt, g.waiting+g.refused)
}

// settled keeps the figure of a large backlog current between its counts.
func (g *gauges) settled(rows int) { g.waiting = max(g.waiting-int64(rows), 0) }

// firstRow describes the first waiting row.
type firstRow struct {
	id  int64         // MaxInt64 if there is none
	age time.Duration // 0 if the database cannot tell
}

func (t *table) firstWaiting(ctx context.Context) (firstRow, error) {
	first := firstRow{id: math.MaxInt64}
	err := t.query(ctx, fmt.Sprintf(`SELECT id, %s, %s %s`, t.now, t.created, t.pendingRows(1, nil)), func(values [][]byte) {
		first.id = number(values[0])
		now := parseTime(string(values[1]))
		created := parseTime(string(values[2]))
		if !now.IsZero() && !created.IsZero() {
			first.age = now.Sub(created)
		}
	})
	return first, err
}

// countWaiting also returns the highest number among the counted rows.
func (t *table) countWaiting(ctx context.Context) (rows, last int64, err error) {
	err = t.query(ctx, `SELECT count(*), max(id) FROM (SELECT id `+t.pendingRows(maxCount, nil)+`) waiting`, func(values [][]byte) {
		rows = number(values[0])
		last = number(values[1])
	})
	return rows, last, err
}
