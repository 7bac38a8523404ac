package inbound

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/surehook/surehook/internal/source"
)

// blockedFor is how long a store failure marks a source as blocked if no request follows.
// A webhook source holds no messages, and some providers never retry.
const blockedFor = 2 * time.Minute

// health reports a webhook source's results to its status. Only authentic requests
// change the state, enter the list of refused messages or reach the log.
type health struct {
	status *source.Status
	log    *slog.Logger

	mu       sync.Mutex
	failedAt time.Time // of the latest store failure; zero unless the source is blocked
}

func newHealth(status *source.Status, log *slog.Logger) *health {
	status.Set(source.Running, nil)
	return &health{status: status, log: log}
}

func (h *health) unauthenticated() { h.status.Count(source.Counts{Refused: 1}) }

// tooLarge counts a request that could not be verified, and shows why. A current store
// failure matters more, so it remains the last error.
func (h *health) tooLarge(err error) {
	h.unauthenticated()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.failedAt.IsZero() {
		h.status.Set(source.Running, err)
	}
}

// record counts an outcome and lists its refusals. It returns storeErr, or the failure to list them.
func (h *health) record(ctx context.Context, out *outcome, storeErr error) error {
	h.status.Count(out.counts)
	if storeErr == nil && len(out.refusals) > 0 {
		storeErr = h.status.Refuse(ctx, out.refusals)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if storeErr == nil {
		h.unblock()
		return nil
	}
	if h.failedAt.IsZero() {
		h.log.Warn("cannot store a source's webhooks; responding with 503", "error", storeErr)
		time.AfterFunc(blockedFor, h.expire)
	}
	h.failedAt = time.Now()
	h.status.Set(source.Blocked, storeErr)
	return storeErr
}

func (h *health) expire() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if left := blockedFor - time.Since(h.failedAt); left > 0 {
		time.AfterFunc(left, h.expire)
		return
	}
	h.unblock()
}

func (h *health) unblock() {
	if !h.failedAt.IsZero() {
		h.failedAt = time.Time{}
		h.status.Set(source.Running, nil)
	}
}
