package postgres

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	keyBits  = 22
	keyMask  = 1<<keyBits - 1
	idBlock  = 4096              // as the sequence's increment
	keyEpoch = 1_577_836_800_000 // 2020-01-01 in Unix ms
	maxKey   = int64(1<<63 - 1)  // above every key
	blockAge = 30 * time.Second  // an older block's numbers are skipped: see keyOf
)

// keyOf makes the key of a row that is stored at ms. Within one millisecond the
// low bits of an id are unique, as long as fewer than four million are given out
// in the life of a block.
func keyOf(ms, id int64) int64 { return (ms-keyEpoch)<<keyBits | id&keyMask }

// keyAt is the lowest key of a time.
func keyAt(ms int64) int64 { return max(ms-keyEpoch, 0) << keyBits }

// allocator gives out ids that no two nodes share and none is given out twice:
// a sequence of the database gives blocks of them.
type allocator struct {
	s      *Store
	mu     sync.Mutex // never held during a query: transactions wait for it with their connections
	blocks []idRange  // ascending
	issued int64      // the last id given out
}

// idRange is the unused part of a block.
type idRange struct {
	next, high int64
	until      time.Time
}

// querier is the pool or a transaction.
type querier interface {
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// take gives n ids, ascending; not always consecutive. Who holds a connection
// already lends it: waiting for a second one, all could wait for each other.
func (a *allocator) take(ctx context.Context, q querier, n int) ([]int64, error) {
	for {
		ids, issued := a.takeReserved(n)
		if len(ids) == n {
			return ids, nil
		}
		block := idRange{until: time.Now().Add(blockAge)}
		if err := q.QueryRow(ctx, a.s.q(`SELECT nextval('surehook.ids')`)).Scan(&block.next); err != nil {
			return nil, err
		}
		block.high = block.next + idBlock
		a.reserve(block, issued)
	}
}

// takeReserved returns n ids, or none if fewer are reserved, and the last id given out.
func (a *allocator) takeReserved(n int) (ids []int64, issued int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	a.blocks = slices.DeleteFunc(a.blocks, func(b idRange) bool { return b.next == b.high || now.After(b.until) })
	var available int64
	for _, b := range a.blocks {
		available += b.high - b.next
	}
	if available < int64(n) {
		return nil, a.issued
	}
	ids = make([]int64, 0, n)
	for i := 0; len(ids) < n; i++ {
		for b := &a.blocks[i]; b.next < b.high && len(ids) < n; b.next++ {
			ids = append(ids, b.next)
			a.issued = b.next
		}
	}
	return ids, a.issued
}

// reserve adds a block that was requested when issued was the last id. It drops the block
// if a later one has come into use since then, so that ids keep ascending.
func (a *allocator) reserve(block idRange, issued int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if issued < block.next && block.next < a.issued {
		return
	}
	a.blocks = append(a.blocks, block)
	slices.SortFunc(a.blocks, func(x, y idRange) int { return cmp.Compare(x.next, y.next) })
}

// forget drops the reserved blocks, which a database that went back may give out again.
func (a *allocator) forget() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.blocks = nil
	a.issued = 0
}

// key makes one key for a time.
func (s *Store) key(ctx context.Context, q querier, ms int64) (int64, error) {
	ids, err := s.ids.take(ctx, q, 1)
	if err != nil {
		return 0, err
	}
	return keyOf(ms, ids[0]), nil
}
