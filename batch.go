package surehook

import "time"

// Limits of batches.
const (
	MaxBatchEvents = 1000        // the highest Batch.MaxEvents
	MaxBatchWait   = time.Minute // the highest Batch.MaxWait
	MaxBatchBytes  = 1 << 20     // of a request's body; a larger event is sent in a batch of its own
)

// A request is a batch if it has BatchSizeHeader and its webhook-id starts with BatchIDPrefix.
const (
	BatchSizeHeader = "Surehook-Batch-Size" // the number of events in the body
	BatchIDPrefix   = "batch_"
)

// Batch makes an endpoint receive a JSON array of events in each request. The zero
// value sends one event per request, without an array.
type Batch struct {
	MaxEvents int           // per request
	MaxWait   time.Duration // how long a due event may wait for a batch to fill
}

// Enabled reports whether requests are batches.
func (b Batch) Enabled() bool { return b.MaxEvents > 0 }
