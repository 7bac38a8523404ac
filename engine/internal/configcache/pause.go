package configcache

import (
	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

var errPaused = surehook.Errorf(surehook.Conflict, "deliveries are paused by the operator, so no request can be sent; try again after they resume")

// Pause returns the installation's pause, or nil. It must not be changed.
func (s *Suspensions) Pause() *storage.Pause { return s.currentHolds().Pause }

// WatchPause is Pause, with a channel that is closed when the result may have changed.
func (s *Suspensions) WatchPause() (*storage.Pause, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	return s.holds.Pause, s.changed
}

// MaySend returns an error during a pause. Call it before a request that no lane starts.
func (s *Suspensions) MaySend() error {
	if s.Pause() != nil {
		return errPaused
	}
	return nil
}

// reportPauseLocked follows a reload of the holds.
func (s *Suspensions) reportPauseLocked(before *storage.Pause) {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
	switch now := s.holds.Pause; {
	case now == nil && before != nil:
		s.Log.Info("the installation was resumed")
	case now == nil, before != nil && before.Restored == now.Restored:
	case now.Restored:
		s.Log.Warn("the store was restored from a backup, and is paused: nothing is sent, and no source is read, until it is resumed")
	default:
		s.Log.Warn("the installation is paused: nothing is sent until it is resumed", "by", now.By, "reason", now.Reason)
	}
}
