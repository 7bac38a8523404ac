package egress

import "sync"

// maxLoginTargets bounds the memory of a loginHistory.
const maxLoginTargets = 1000

// loginHistory judges the proxy's login by the tunnels that deliveries have asked for. A demand
// for a login proves nothing by itself, because Squid also denies a target that way.
type loginHistory struct {
	mu       sync.Mutex
	accepted map[string]bool // by target
	refused  bool
}

func (h *loginHistory) noteAccepted(target string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.refused = false
	if h.accepted == nil || len(h.accepted) == maxLoginTargets {
		h.accepted = map[string]bool{}
	}
	h.accepted[target] = true
}

func (h *loginHistory) noteDemand(target string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.accepted) == 0 || h.accepted[target] {
		h.refused = true
	}
}

// isRefused reports whether the proxy has demanded a login and accepted no tunnel since. The
// demand must be for a target that it used to accept, unless it has never accepted any.
func (h *loginHistory) isRefused() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.refused
}
