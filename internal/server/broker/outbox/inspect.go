package outbox

import (
	"context"
	"fmt"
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
	// vanishedWarning is how long the warning about vanished rows lasts.
	vanishedWarning = time.Hour
)

// gauges has the latest measurements of a table.
type gauges struct {
	waiting      int64 // less the rows that were settled since the count
	waitingSince time.Time
	waitingAt    time.Time // when they were counted

	refused   int64
	refusedAt time.Time
	polled    bool // since refused was counted; otherwise the table is unchanged, or the source is blocked
}

// Inspect implements broker.Consumer.
func (c *consumer) Inspect(ctx context.Context) (broker.Report, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	report := broker.Report{Lag: -1, Warning: c.warning()}
	if !c.reading {
		return report, nil
	}
	if err := c.countWaiting(ctx); err != nil {
		return report, err
	}
	if err := c.countRefused(ctx); err != nil {
		return report, err
	}
	report.Lag = c.gauges.waiting
	report.RefusedRows = c.gauges.refused
	if report.Lag > 0 {
		report.LagAge = time.Since(c.gauges.waitingSince)
	}
	return report, nil
}

func (c *consumer) warning() string {
	warnings := slices.Clone(c.warnings)
	if len(c.held.locked) > 0 {
		warnings = append(warnings, "some rows cannot be deleted or marked yet, because another transaction has locked them or a trigger keeps them")
	}
	if time.Since(c.vanishedAt) < vanishedWarning {
		warnings = append(warnings, "rows vanished while they were being read; if another source or Surehook installation reads this table, "+
			"events are split and doubled between them")
	}
	return strings.Join(warnings, ". Also, ")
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
	if g.refusedCurrent() {
		return nil
	}
	t := c.table
	if err := t.query(ctx, fmt.Sprintf(t.countRefused, t.indexed, maxCount), func(values [][]byte) { g.refused = number(values[0]) }); err != nil {
		return err
	}
	g.polled = false
	g.refusedAt = time.Now()
	return nil
}

// refusedCurrent reports whether the refused rows need not be counted. That count can read the waiting rows too.
func (g *gauges) refusedCurrent() bool {
	if g.refusedAt.IsZero() {
		return false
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
