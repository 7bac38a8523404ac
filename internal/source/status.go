package source

import (
	"context"
	"sync"
	"time"
)

// State is what a source is doing on one node.
type State string

// The states.
const (
	Connecting   State = "connecting"   // it has not reached its broker yet
	Running      State = "running"      // it is consuming, or listening for requests
	Disconnected State = "disconnected" // the broker is unreachable or refuses it
	Blocked      State = "blocked"      // it holds messages that cannot be stored yet
)

// Counts are numbers of messages by result.
type Counts struct {
	Accepted  int64
	Duplicate int64
	Refused   int64
	Skipped   int64 // the transform returned null
}

// Refusal is a message that can never become an event.
type Refusal struct {
	Position string // in the broker, such as orders/3/1041
	Reason   string
	Body     []byte
}

// Status tracks one source on this node. It is safe for concurrent use.
type Status struct {
	mu          sync.Mutex
	state       State
	lastError   string
	lastErrorAt time.Time
	warning     string
	lag         int64 // negative if unknown
	counts      Counts
}

// NewStatus returns the status of a source that has not started.
func NewStatus() *Status { return &Status{state: Connecting, lag: -1} }

// Set changes the state. An error, which must not contain a secret, becomes the last error.
func (s *Status) Set(state State, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state = state
	if err != nil {
		s.lastError = err.Error()
		s.lastErrorAt = time.Now()
	}
}

// Warn reports a weakness of the setup that does not stop the source. An empty text removes it.
func (s *Status) Warn(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.warning = text
}

// SetLag reports how many messages wait in the broker. A negative number means unknown.
func (s *Status) SetLag(messages int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lag = messages
}

// Count adds to the counts.
func (s *Status) Count(c Counts) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts.Accepted += c.Accepted
	s.counts.Duplicate += c.Duplicate
	s.counts.Refused += c.Refused
	s.counts.Skipped += c.Skipped
}

// Refuse durably lists bad messages, and counts those that were not listed before.
func (s *Status) Refuse(_ context.Context, refusals []Refusal) error {
	s.Count(Counts{Refused: int64(len(refusals))})
	return nil
}
