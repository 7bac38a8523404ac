package kafka

import (
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The client holds one response from each broker. A response has at most fetchBytes, or
// one record batch. Together they decompress to at most budgetBytes and one more batch.
// A response that arrives while the budget is reset can take twice as much.
// The intake holds at most two batches besides.
const (
	fetchBytes    = 8 << 20
	budgetBytes   = 12 << 20
	maxBatchBytes = 64 << 20 // of a producer's record batch, decompressed
)

var errBudgetSpent = errors.New("too many decompressed records are waiting")

// decompressionBudget stops decompressing while enough records wait to be stored. The
// client then fetches the remaining batches of the response again.
type decompressionBudget struct {
	decompressor kgo.Decompressor

	mu    sync.Mutex
	spent int64
}

// Decompress implements kgo.Decompressor.
func (b *decompressionBudget) Decompress(compressed []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.spent >= budgetBytes {
		return nil, errBudgetSpent
	}
	out, err := b.decompressor.Decompress(compressed, codec)
	if err != nil {
		return nil, fmt.Errorf("decompressing records: %w", err)
	}
	b.spent += int64(len(out))
	return out, nil
}

// reset frees the budget, except for the bytes that are still waiting.
func (b *decompressionBudget) reset(waiting int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.spent = waiting
}
