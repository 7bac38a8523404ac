package outbox

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook/internal/server/broker"
)

const (
	// maxCount bounds the rows that a count reads.
	maxCount = 1_000_000
	// A count is repeated only after this time for each row that it reads, but at least once a minute.
	waitingRest = 20 * time.Microsecond
	refusedRest = 500 * time.Microsecond
	maxRest     = time.Minute
	// vanishedWarning is how long the warning about vanished rows lasts.
	vanishedWarning = time.Hour
)

// gauges has the latest measurements of a table.
type gauges struct {
	waiting      int64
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
func recent(countedAt time.Time, rows int64, rest time.Duration) bool {
	return time.Since(countedAt) < min(time.Duration(rows)*rest, maxRest)
}

func (c *consumer) countWaiting(ctx context.Context) error {
	g := &c.gauges
	started := time.Now()
	if c.empty {
		g.waiting = 0
		c.arrivals.clear()
		return nil
	}
	if recent(g.waitingAt, g.waiting, waitingRest) {
		return nil
	}
	b, err := c.table.backlog(ctx)
	if err != nil {
		return err
	}
	g.waiting = b.rows
	g.waitingSince = c.arrivals.observe(b, started)
	if created := started.Add(-b.age); created.Before(g.waitingSince) {
		g.waitingSince = created
	}
	g.waitingAt = started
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
	return !g.polled || recent(g.refusedAt, g.waiting+g.refused, refusedRest)
}

// backlog describes the waiting rows.
type backlog struct {
	rows        int64
	first, last int64         // their lowest and highest numbers
	age         time.Duration // of the first; 0 if the database cannot tell
}

func (t *table) backlog(ctx context.Context) (b backlog, err error) {
	sql := fmt.Sprintf(`SELECT count(*), min(id), max(id), %s, (SELECT %s %s) FROM (SELECT id %s) waiting`,
		t.now, t.created, t.pendingRows(1, nil), t.pendingRows(maxCount, nil))
	err = t.query(ctx, sql, func(values [][]byte) {
		b = backlog{rows: number(values[0]), first: number(values[1]), last: number(values[2])}
		now := parseTime(string(values[3]))
		created := parseTime(string(values[4]))
		if !now.IsZero() && !created.IsZero() {
			b.age = now.Sub(created)
		}
	})
	return b, err
}

// maxArrivals bounds the memory of a source that is blocked for days.
const maxArrivals = 10_000

// arrivals remembers when waiting rows were first counted. That is their age on MySQL,
// where created_at has an unknown time zone.
type arrivals struct{ counts []arrival }

// arrival says that the rows up to a number existed at a time.
type arrival struct {
	last int64
	at   time.Time
}

func (a *arrivals) clear() { a.counts = nil }

// observe returns when the first row of a backlog was first counted.
func (a *arrivals) observe(b backlog, now time.Time) time.Time {
	a.counts = slices.DeleteFunc(a.counts, func(c arrival) bool { return b.rows == 0 || c.last < b.first })
	if len(a.counts) < maxArrivals {
		a.counts = append(a.counts, arrival{last: b.last, at: now})
	}
	return a.counts[0].at
}
