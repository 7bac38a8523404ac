package engineparts

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// Retrier makes the replay of a single delivery take its endpoint's next request.
type Retrier interface {
	// Defer comes before the replay. If the receiver's Retry-After for the pending delivery has
	// not ended, it schedules the delivery for that time, stores audit, and returns the wait.
	// Otherwise it returns nil, and the caller replays the delivery.
	Defer(ctx context.Context, ep *surehook.Endpoint, event int64, audit *surehook.AuditEntry) (*RetryWait, error)
	// Prioritize follows the replay.
	Prioritize(ctx context.Context, ep *surehook.Endpoint, event int64) (RetryWait, error)
}

// RetryWait says why a retried delivery is not sent at once. It is zero if nothing is known to delay it.
type RetryWait struct {
	Reason      string    // a waiting_reason of the REST API, or WaitRetryLimit
	Until       time.Time // zero if no time ends the wait
	Predecessor int64     // the key of the earlier event that an ordered endpoint must get first
}

// WaitRetryLimit means that the delivery waits for its turn, because the endpoint has had
// storage.MaxPriorityRetries.
const WaitRetryLimit = "retry_limit"
