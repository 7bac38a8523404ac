package broker

import (
	"log/slog"
	"sync"
	"time"

	"github.com/surehook/surehook/internal/source"
)

// refusalLogEvery spaces the log lines about refused messages.
const refusalLogEvery = time.Minute

// activity is a part of a source's work that can fail while the others succeed.
type activity int

// The activities, from the one whose failure matters most.
const (
	storing activity = iota
	consuming
	inspecting
	watching
	decoding
	activities
)

// failures has the state and the log message for each activity's failure.
var failures = [activities]struct {
	state   source.State
	message string
}{
	storing:    {source.Blocked, "cannot store a source's messages; retrying"},
	consuming:  {source.Disconnected, "cannot read from a source; retrying"},
	inspecting: {source.Disconnected, "cannot read from a source; retrying"},
	watching:   {source.Blocked, "a source needs attention"},
	decoding:   {source.Blocked, "a source refuses many of its messages; check its settings"},
}

// health derives a source's state from the latest result of each activity, and logs each
// change once. Only an activity's own success ends its failure.
type health struct {
	status *source.Status
	log    *slog.Logger

	mu      sync.Mutex
	results [activities]error
	state   source.State
	reason  source.Reason
	warning string

	unlogged      int // refusals since the last line about them
	latestRefusal source.Refusal
	loggedAt      time.Time
}

func (h *health) report(a activity, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if err == nil && h.results[a] == nil && h.state != "" {
		return
	}
	h.results[a] = err
	state := source.Running
	message := "consuming from a source"
	var cause error
	for failed, result := range h.results {
		if result != nil {
			state = failures[failed].state
			message = failures[failed].message
			cause = result
			break
		}
	}
	if source.ReasonOf(cause, source.ReasonBroker) == source.ReasonStore { // a consumer can need the store to connect
		state = failures[storing].state
		message = failures[storing].message
	}
	h.status.Set(state, cause)
	reason := h.status.Reason()
	if state == h.state && reason == h.reason {
		return
	}
	h.state = state
	h.reason = reason
	if cause == nil {
		h.log.Info(message)
		return
	}
	h.log.Warn(message, "reason", reason, "error", cause)
}

// logRefusals logs the first refusal at once, and later ones as a count.
func (h *health) logRefusals(batch []Message) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := range batch {
		if m := &batch[i]; m.Refusal != nil {
			h.unlogged++
			h.latestRefusal = source.Refusal{Position: m.Position, Reason: m.Refusal.Error()}
		}
	}
	if h.unlogged == 0 || time.Since(h.loggedAt) < refusalLogEvery {
		return
	}
	h.log.Warn("refused messages of a source", "count", h.unlogged, "position", h.latestRefusal.Position, "error", h.latestRefusal.Reason)
	h.unlogged = 0
	h.loggedAt = time.Now()
}

func (h *health) warn(warning string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if warning == h.warning {
		return
	}
	h.warning = warning
	h.status.Warn(warning)
	if warning != "" {
		h.log.Warn(warning)
	}
}
