package outbox_test

import (
	"context"
	"errors"
	"sync"
	"testing"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
)

// gateMode is what happens to a write of events to Surehook's store.
type gateMode int

const (
	passWrites gateMode = iota
	holdWrites          // they wait, which stops the reader between its read and its delete
	failWrites
	loseReplies // they are committed, but return an error
)

var errStoreDown = errors.New("the test has broken the store")

// storeGate controls and counts a server's writes of events. It outlasts a restart.
type storeGate struct {
	mu       sync.Mutex
	mode     gateMode
	changed  chan struct{}
	affected int            // writes that have arrived in the current mode
	written  map[string]int // events by type, including duplicates
}

func newStoreGate() *storeGate {
	return &storeGate{changed: make(chan struct{}), written: map[string]int{}}
}

func (g *storeGate) set(mode gateMode) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mode = mode
	g.affected = 0
	close(g.changed)
	g.changed = make(chan struct{})
}

func (g *storeGate) release() { g.set(passWrites) }

func (g *storeGate) arrive() (gateMode, <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.affected++
	return g.mode, g.changed
}

// awaitWrites waits until n writes have arrived since the mode was set.
func (g *storeGate) awaitWrites(t *testing.T, n int) {
	t.Helper()
	testkit.WaitFor(t, patience, "the source should write to the store", func() bool {
		g.mu.Lock()
		defer g.mu.Unlock()
		return g.affected >= n
	})
}

// count returns how often events of a type were written, whether or not they were duplicates.
func (g *storeGate) count(eventType string) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.written[eventType]
}

// awaitCount is for tests that must not query the application's table while they wait.
func (g *storeGate) awaitCount(t *testing.T, eventType string, n int) {
	t.Helper()
	testkit.WaitFor(t, patience, "the source should store "+eventType, func() bool { return g.count(eventType) >= n })
}

func (g *storeGate) record(items []storage.Append) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, item := range items {
		g.written[item.Event.Type]++
	}
}

// gatedStore is a real store behind a gate.
type gatedStore struct {
	storage.Store
	gate *storeGate
}

func (s gatedStore) Append(ctx context.Context, r storage.AppendRequest) ([]storage.Appended, error) {
	mode, changed := s.gate.arrive()
	switch mode {
	case failWrites:
		return nil, errStoreDown
	case holdWrites:
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	appended, err := s.Store.Append(ctx, r)
	if err != nil {
		return appended, err
	}
	s.gate.record(r.Items)
	if mode == loseReplies {
		return nil, errStoreDown
	}
	return appended, nil
}
