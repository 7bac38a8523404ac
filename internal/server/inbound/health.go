package inbound

import (
	"context"
	"fmt"
	"hash/crc32"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/surehook/surehook/internal/source"
)

// blockedFor is how long a store failure marks a source as blocked if no request follows.
// A webhook source holds no messages, and some providers never retry.
const blockedFor = 2 * time.Minute

const (
	// refusingAfter is the number of different authentic webhooks in a row whose refusal is a failure.
	refusingAfter = 10
	// refusingFor is how long that failure lasts if no request follows.
	refusingFor = time.Hour
)

// refusalStreak is the authentic webhooks that were refused since the last stored one.
type refusalStreak struct {
	bodies []uint32 // checksums of the first different ones, because a provider repeats a refused webhook
	reason string   // of the latest
	until  time.Time
}

func (s *refusalStreak) add(out *outcome, now time.Time) {
	if out.counts.Accepted+out.counts.Duplicate > 0 || now.After(s.until) {
		*s = refusalStreak{}
	}
	if len(out.refusals) == 0 {
		return
	}
	s.reason = out.refusals[0].Reason
	s.until = now.Add(refusingFor)
	body := crc32.ChecksumIEEE(out.refusals[0].Body)
	if len(s.bodies) < refusingAfter && !slices.Contains(s.bodies, body) {
		s.bodies = append(s.bodies, body)
	}
}

// failure returns nil if the streak is short or over.
func (s *refusalStreak) failure(now time.Time) error {
	if len(s.bodies) < refusingAfter || !now.Before(s.until) {
		return nil
	}
	return source.WithReason(source.ReasonMessages,
		fmt.Errorf("at least %d authentic webhooks in a row were refused; the last because %s", refusingAfter, s.reason))
}

// health reports a webhook source's results to its status, and logs each failure once.
// Only authentic requests enter the list of refused messages.
type health struct {
	status *source.Status
	log    *slog.Logger

	mu         sync.Mutex
	state      source.State
	reason     source.Reason
	storeErr   error // of the latest write
	failedAt   time.Time
	signatures signatureWatch
	refusals   refusalStreak
	timer      *time.Timer // for a change of state that needs no request
}

func newHealth(status *source.Status, log *slog.Logger) *health {
	status.Set(source.Running, nil)
	return &health{status: status, log: log, state: source.Running}
}

func (h *health) unauthenticated() { h.status.Count(source.Counts{Refused: 1}) }

// rejected counts a request whose signature is not valid.
func (h *health) rejected(cause error) {
	h.unauthenticated()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.signatures.addRejected(cause, time.Now())
	h.update()
}

func (h *health) verified() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.signatures.addValid(time.Now())
	h.update()
}

// tooLarge counts a request that could not be verified, and shows why. A current failure
// matters more, so it remains the last error.
func (h *health) tooLarge(err error) {
	h.unauthenticated()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.state == source.Running {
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
	h.refusals.add(out, time.Now())
	h.storeErr = storeErr
	if storeErr != nil {
		h.failedAt = time.Now()
	}
	h.update()
	return storeErr
}

// update needs the lock.
func (h *health) update() {
	now := time.Now()
	state := source.Running
	message := "a source refuses every webhook; responding with 401"
	until, cause := h.signatures.failure(now)
	if cause == nil {
		message = "a source refuses every webhook; responding with 400"
		cause = h.refusals.failure(now)
		if cause != nil {
			until = h.refusals.until
		}
	}
	if cause != nil {
		state = source.Blocked
	}
	if h.storeErr != nil && now.Sub(h.failedAt) < blockedFor {
		state = source.Blocked
		message = "cannot store a source's webhooks; responding with 503"
		until = h.failedAt.Add(blockedFor)
		cause = h.storeErr
	}
	h.status.Set(state, cause)
	reason := h.status.Reason()
	if cause != nil && reason != h.reason {
		h.log.Warn(message, "reason", reason, "error", cause)
	}
	h.state = state
	h.reason = reason
	h.updateAt(until)
}

func (h *health) updateAt(at time.Time) {
	if h.timer != nil {
		h.timer.Stop()
		h.timer = nil
	}
	if at.IsZero() {
		return
	}
	h.timer = time.AfterFunc(time.Until(at), func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.update()
	})
}
