package postgres

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/row"
)

// dataCorrupted is the SQLSTATE of a value that PostgreSQL itself cannot read, such as one whose
// TOAST chunks are damaged. It fails the whole statement, and does not say which row it concerns.
const dataCorrupted = "XX001"

const eventsWithoutData = `SELECT ` + eventColumns + ` FROM surehook.events e WHERE e.key = ANY($1)`

// scanCorruptEvent reads a row of eventsWithoutData whose data is known to be unreadable.
func scanCorruptEvent(r pgx.CollectableRow) (*surehook.Event, error) {
	e, err := scanEvent(r)
	row.MarkDamaged(e, "data")
	return e, err
}

// eventWithData reads an event in a transaction of its own, or without its data if that is corrupt.
func (s *Store) eventWithData(ctx context.Context, key int64) (*surehook.Event, error) {
	e, err := find(ctx, s, "event", scanEventData, eventByKey, key)
	if sqlState(err) == dataCorrupted {
		return find(ctx, s, "event", scanCorruptEvent, eventsWithoutData, []int64{key})
	}
	return e, err
}

// corruptAmong returns the keys of the rows that a failed claim took, and whose data is unreadable.
func (c *claimTx) corruptAmong(ctx context.Context) []int64 {
	var keys []int64
	for i := range c.parts {
		for _, claimed := range c.parts[i].result.Rows {
			keys = append(keys, claimed.Delivery.EventKey)
		}
	}
	return slices.DeleteFunc(keys, func(key int64) bool {
		_, err := find(ctx, c.s, "event", scanEventData, eventByKey, key)
		return sqlState(err) != dataCorrupted
	})
}

// queueCorrupt adds the statement that reads the corrupt events among keys, and returns the other keys.
func (c *claimTx) queueCorrupt(b *pgx.Batch, keys []int64, found func(*surehook.Event)) []int64 {
	if len(c.corrupt) == 0 {
		return keys
	}
	var corrupt, intact []int64
	for _, key := range keys {
		if slices.Contains(c.corrupt, key) {
			corrupt = append(corrupt, key)
		} else {
			intact = append(intact, key)
		}
	}
	b.Queue(c.s.q(eventsWithoutData), corrupt).Query(func(rows pgx.Rows) error {
		events, err := pgx.CollectRows(rows, scanCorruptEvent)
		for _, e := range events {
			found(e)
		}
		return err
	})
	return intact
}
