// Package inbox wakes the readers of pull inboxes, and enforces the inboxes' limits.
// An inbox is identified by the key of its endpoint or session.
package inbox

import (
	"maps"
	"slices"
	"sync"
)

// Signals connects the writers and the waiting readers of inboxes in one process. The zero
// value is ready to use. A signal is only a hint: a reader has to query the store again.
type Signals struct {
	mu      sync.Mutex
	readers map[int64]map[chan struct{}]struct{}
	changed map[int64]bool // the inboxes that were notified since takeChanged
}

// Subscribe returns a channel that receives after each later notification of an inbox.
// Notifications coalesce. The caller must call cancel.
func (s *Signals) Subscribe(inbox int64) (notified <-chan struct{}, cancel func()) {
	c := make(chan struct{}, 1)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.readers == nil {
		s.readers = make(map[int64]map[chan struct{}]struct{})
	}
	if s.readers[inbox] == nil {
		s.readers[inbox] = make(map[chan struct{}]struct{})
	}
	s.readers[inbox][c] = struct{}{}
	return c, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if delete(s.readers[inbox], c); len(s.readers[inbox]) == 0 {
			delete(s.readers, inbox)
		}
	}
}

// Notify wakes the readers of an inbox, and marks it for Trimmer.TrimChanged. It never blocks.
func (s *Signals) Notify(inbox int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed == nil {
		s.changed = make(map[int64]bool)
	}
	s.changed[inbox] = true
	wake(s.readers[inbox])
}

// NotifyAll wakes all readers.
func (s *Signals) NotifyAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, readers := range s.readers {
		wake(readers)
	}
}

func wake(readers map[chan struct{}]struct{}) {
	for c := range readers {
		select {
		case c <- struct{}{}:
		default:
		}
	}
}

// Subscribers returns the number of waiting readers.
func (s *Signals) Subscribers() (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, readers := range s.readers {
		n += len(readers)
	}
	return n
}

func (s *Signals) takeChanged() []int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	keys := slices.Sorted(maps.Keys(s.changed))
	clear(s.changed)
	return keys
}
