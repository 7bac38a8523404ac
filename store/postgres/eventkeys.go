package postgres

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
)

// takeKeys adds to keys the statement that takes the IDs of the events at some places of a batch.
type takeKeys func(keys *pgx.Batch, epoch int64, b *appendBatch, places []int)

// takeKeys leaves out the ids that were there.
func (s *Store) takeKeys(keys *pgx.Batch, epoch int64, b *appendBatch, places []int) {
	keys.Queue(s.q(keysSQL), b.keyArgs(epoch, places)...).QueryRow(func(row pgx.Row) error {
		var ms, config int64
		var me *int64
		var low []int64
		if err := row.Scan(&ms, &config, &me, &low); err != nil {
			return err
		}
		fresh := make(map[int64]bool, len(low))
		for _, l := range low {
			fresh[l] = true
		}
		b.take(places, ms, config, me, func(low int64) bool { return fresh[low] })
		return nil
	})
}

// takePlainKeys takes them all or fails, at half the price.
func (s *Store) takePlainKeys(keys *pgx.Batch, epoch int64, b *appendBatch, places []int) {
	keys.Queue(s.q(plainKeysSQL), b.keyArgs(epoch, places)...).QueryRow(func(row pgx.Row) error {
		var ms, config, aliases int64
		var me *int64
		if err := row.Scan(&ms, &config, &me, &aliases); err != nil {
			return err
		}
		if aliases > 0 {
			s.append.aliases.Store(true)
			return errNotPlain
		}
		b.plain = true
		b.take(places, ms, config, me, func(int64) bool { return true })
		return nil
	})
}

// errNotPlain tells of a batch of which not every id can be taken.
var errNotPlain = errors.New("not every event of the batch is new")

// A batch with an id that was there is begun twice; so after one, the next ones
// are taken with care.
const careful = 10 * time.Second

const uniqueViolation = "23505"

// plain tells whether the ids of a batch are likely to be new, all of them.
func (a *appender) plain() bool {
	return !a.aliases.Load() && time.Now().UnixNano() >= a.careful.Load()
}

// notPlain tells whether err came of an id that was there, and remembers it.
func (a *appender) notPlain(err error) bool {
	if !errors.Is(err, errNotPlain) && sqlState(err) != uniqueViolation {
		return false
	}
	a.beCareful()
	return true
}

func (a *appender) beCareful() { a.careful.Store(time.Now().Add(careful).UnixNano()) }

// store stores a batch. While IDs are likely to be new, it first tries without looking them up.
func (a *appender) store(ctx context.Context, b *appendBatch) error {
	if a.plain() {
		if err := a.storeWith(ctx, b, false, a.s.takePlainKeys); !a.notPlain(err) {
			return err
		}
	}
	return a.storeWith(ctx, b, true, a.s.takeKeys)
}

// storeWith tries a direct append, and otherwise takes the IDs in a round trip of their own.
func (a *appender) storeWith(ctx context.Context, b *appendBatch, checked bool, take takeKeys) error {
	err := a.s.terse(ctx, func(tx *terseTx) error { return a.s.appendDirect(ctx, tx, b, checked) })
	raced := checked && sqlState(err) == uniqueViolation
	if raced || errors.Is(err, errOutdated) {
		return a.s.appendCurrent(ctx, b, take)
	}
	return err
}
