package status

import (
	"context"
	"sync"
	"time"

	"github.com/surehook/surehook"
)

// readiness caches for a second whether the store is writable.
type readiness struct {
	mu  sync.Mutex
	at  time.Time
	err error
}

// Ready returns an error unless the store is writable and the engine is running.
func (s *Service) Ready(ctx context.Context) error {
	if s.stopping() {
		return surehook.Errorf(surehook.Stopping, "the server is shutting down")
	}
	s.ready.mu.Lock()
	defer s.ready.mu.Unlock()
	if now := s.now(); now.Sub(s.ready.at) > time.Second || now.Before(s.ready.at) {
		s.ready.err = s.store.Health(context.WithoutCancel(ctx))
		s.ready.at = s.now() // callers that have waited for a slow check share its result
		if s.ready.err == nil {
			s.ready.err = s.e.Alive()
		}
	}
	return s.ready.err
}

func (s *Service) stopping() bool { return s.opt.Stopping != nil && s.opt.Stopping() }
