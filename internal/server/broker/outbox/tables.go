package outbox

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/surehook/surehook/internal/source"
)

// introductionTimeout bounds how long an unreachable database delays the start of the other sources.
const introductionTimeout = 5 * time.Second

// Tables keeps two sources of one process from reading the same table. It compares the
// identities that the databases report, because URLs can differ for one table and agree for two.
type Tables struct {
	introduced chan struct{} // closed when every source has tried to connect
	deadline   time.Time

	mu         sync.Mutex
	unknown    map[string]bool   // the sources that have not tried to connect
	identities map[string]string // by source
	// conflicts maps a source to another of the same table. An entry stays, because an identity
	// changes when its server restarts, and the sources do not learn that at the same time.
	conflicts map[string]string
}

// NewTables returns the tables of the outbox sources in a list.
func NewTables(sources []source.Config) *Tables {
	t := &Tables{
		introduced: make(chan struct{}),
		deadline:   time.Now().Add(introductionTimeout),
		unknown:    map[string]bool{},
		identities: map[string]string{},
		conflicts:  map[string]string{},
	}
	for _, c := range sources {
		if c.Outbox != nil {
			t.unknown[c.Name] = true
		}
	}
	return t
}

// record notes a source's attempt to connect. identity is empty if it failed.
func (t *Tables) record(name, identity string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if identity != "" {
		t.identities[name] = identity
	}
	for other, known := range t.identities {
		if other != name && known == identity {
			t.conflicts[name] = other
			t.conflicts[other] = name
		}
	}
	if !t.unknown[name] {
		return
	}
	delete(t.unknown, name)
	if len(t.unknown) == 0 {
		close(t.introduced)
	}
}

// awaitOthers returns when the other sources have had their chance to report the same table.
func (t *Tables) awaitOthers(ctx context.Context) {
	ctx, cancel := context.WithDeadline(ctx, t.deadline)
	defer cancel()
	select {
	case <-t.introduced:
	case <-ctx.Done():
	}
}

// conflict returns an error if a source must not read.
func (t *Tables) conflict(name string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	other, found := t.conflicts[name]
	if !found {
		return nil
	}
	return source.WithReason(source.ReasonSetup, fmt.Errorf(
		"the sources %q and %q read the same table, which would split and double its events; correct the URL or table of one of them, and restart",
		min(name, other), max(name, other)))
}
