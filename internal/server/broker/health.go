package broker

import (
	"log/slog"
	"sync"

	"github.com/surehook/surehook/internal/source"
)

// health derives a source's state from the latest results of its broker and of the
// store, and logs each change once.
type health struct {
	status *source.Status
	log    *slog.Logger

	mu        sync.Mutex
	brokerErr error
	storeErr  error
	state     source.State
	warning   string
}

func (h *health) broker(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.brokerErr = err
	h.update(err)
}

func (h *health) store(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.storeErr = err
	h.update(err)
}

func (h *health) update(latest error) {
	state := source.Running
	switch {
	case h.storeErr != nil:
		state = source.Blocked
	case h.brokerErr != nil:
		state = source.Disconnected
	}
	h.status.Set(state, latest)
	if state == h.state {
		return
	}
	h.state = state
	switch state {
	case source.Blocked:
		h.log.Warn("cannot store a source's messages; retrying", "error", h.storeErr)
	case source.Disconnected:
		h.log.Warn("cannot consume from a source's broker; retrying", "error", h.brokerErr)
	default:
		h.log.Info("consuming from a source")
	}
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
