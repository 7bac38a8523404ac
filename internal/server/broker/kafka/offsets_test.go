package kafka

import (
	"maps"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestOnlySettledBatchesAreCommitted(t *testing.T) {
	p := &pendingOffsets{offsets: map[int32]kgo.EpochOffset{}}
	read := func(partition int32, next int64) {
		p.beginBatch()
		p.set(partition, kgo.EpochOffset{Offset: next})
	}
	expect := func(when string, want map[int32]kgo.EpochOffset) {
		t.Helper()
		if got := p.snapshot(); !maps.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", when, got, want)
		}
	}
	read(0, 10)
	read(0, 11) // only a transaction marker
	p.dropBatch()
	read(0, 20)
	expect("before any batch is settled", nil)
	if next, _ := p.position(0); next.Offset != 20 {
		t.Errorf("the position is %d, want 20", next.Offset)
	}
	p.settleBatch()
	expect("after the first batch", map[int32]kgo.EpochOffset{0: {Offset: 11}})
	read(1, 5)
	p.settleBatch()
	expect("after the second", map[int32]kgo.EpochOffset{0: {Offset: 20}})
	p.forget([]int32{1})
	p.settleBatch()
	expect("after a batch of a lost partition", map[int32]kgo.EpochOffset{0: {Offset: 20}})
}
