package postgres

import (
	"fmt"
	"slices"
	"time"

	"github.com/surehook/surehook/store/internal/admin"
)

const (
	dayOfKeys = int64(dayMs) << keyBits

	firstPartDays = 2  // most first pages end within them
	partDays      = 16 // in one statement

	// maxLockedPartitions keeps a transaction at about 200 locks. With default settings,
	// the server has room for 6,400, which it shares with the application.
	maxLockedPartitions = 27
)

// dayOf returns the lowest key of a key's day.
func dayOf(key int64) int64 { return key - key%dayOfKeys }

// addDays moves a key by some days, within the range of keys.
func addDays(key, days int64) int64 {
	if days > 0 && key > maxKey-days*dayOfKeys {
		return maxKey
	}
	return max(key+days*dayOfKeys, 0)
}

// tomorrow returns the key at which today ends on the database's clock.
func (s *Store) tomorrow() int64 {
	return addDays(dayOf(timeKey(time.Now().Add(-s.ClockOffset()))), 1)
}

// Walk divides a range at day boundaries. The first and the last part extend to the ends
// of the range, so the clock and the names of partitions affect only the cost.
func (t *historyTx) Walk(keys admin.KeyRange, ascending bool, f func(admin.KeyRange) (bool, error)) error {
	for days := int64(firstPartDays); keys.Low < keys.High; days = partDays {
		part, err := t.nextPart(keys, ascending, days)
		if err != nil {
			return err
		}
		if err := t.open(part); err != nil {
			return err
		}
		done, err := f(part)
		if err != nil {
			return err
		}
		switch {
		case done:
			return nil
		case ascending:
			keys.Low = part.High
		default:
			keys.High = part.Low
		}
	}
	return nil
}

// nextPart returns the part of a range to read first. A descending part has the given number of days.
func (t *historyTx) nextPart(keys admin.KeyRange, ascending bool, days int64) (admin.KeyRange, error) {
	end := min(keys.High, t.s.tomorrow())
	if end <= addDays(dayOf(keys.Low), partDays) {
		return keys, nil
	}
	if !ascending && days == firstPartDays {
		keys.Low = addDays(dayOf(end-1), 1-days)
		return keys, nil
	}
	if err := t.readOldest(); err != nil {
		return keys, err
	}
	start := dayOf(max(keys.Low, t.oldest))
	switch {
	case end <= addDays(start, partDays):
	case ascending:
		keys.High = addDays(start, partDays)
	default:
		keys.Low = addDays(dayOf(end-1), 1-days)
	}
	return keys, nil
}

// readOldest finds the oldest partition in the catalog's index of names.
func (t *historyTx) readOldest() error {
	if t.oldest != 0 {
		return nil
	}
	var date string
	err := t.Query(`SELECT min(right(c.relname, 8)) FROM unnest(ARRAY['events_', 'attempts_']) p(prefix) CROSS JOIN LATERAL (
		SELECT relname FROM pg_catalog.pg_class WHERE relname > (prefix || '1')::name AND relname < (prefix || '3')::name AND relkind = 'r'
		AND relnamespace = (SELECT oid FROM pg_catalog.pg_namespace WHERE nspname = $1) ORDER BY relname LIMIT 1) c`,
		[]any{t.s.opt.Schema}, []any{&date}, func() {})
	if err != nil {
		return fmt.Errorf("finding the oldest partition: %w", err)
	}
	t.oldest = t.s.tomorrow()
	if day, err := time.Parse("20060102", date); err == nil {
		t.oldest = timeKey(day)
	}
	return nil
}

// dayBounds returns the ends of a part and the day boundaries between them, in ascending order.
func (t *historyTx) dayBounds(part admin.KeyRange) []int64 {
	bounds := []int64{part.High}
	for key := dayOf(min(part.High, t.s.tomorrow()) - 1); key > part.Low && len(bounds) <= partDays; key -= dayOfKeys {
		bounds = append(bounds, key)
	}
	bounds = append(bounds, part.Low)
	slices.Reverse(bounds)
	return bounds
}

// open prepares for a statement on a range of one table. If the transaction would then
// hold too many locks, it returns to its savepoint, which frees them and keeps the snapshot.
func (t *historyTx) open(keys admin.KeyRange) error {
	end := min(keys.High, addDays(t.s.tomorrow(), daysAhead))
	count := int(max(end-1-dayOf(max(keys.Low, t.oldest)), 0)/dayOfKeys) + 1
	if t.locked += count; t.locked <= maxLockedPartitions {
		return nil
	}
	t.locked = count
	_, err := t.tx.Exec(t.ctx, `ROLLBACK TO SAVEPOINT history`)
	return err
}
