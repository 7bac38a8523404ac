// Package membership registers a node's master keys and settings in the store, and
// compares them with those of the other nodes. See docs/adr/0044-node-registry.md.
package membership

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook/internal/core/secret/seal"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/clock"
)

const (
	// Every is the interval of Refresh.
	Every = 5 * time.Second
	// reregistration is how long the other nodes get to register again after the registry was lost.
	reregistration = 6 * Every
)

// Options are the dependencies of a Member.
type Options struct {
	Store    keyStore
	Registry storage.NodeRegistry // nil unless nodes share the store
	Keys     *seal.Keyring
	KeyLost  bool
	Clock    *clock.Guard
	Limits   Limits
	Settings map[string]string // the other values that should be the same on all nodes, by the flag's name
	// Publisher marks an application that embeds the engine only to publish. Its defaults
	// are nobody's choice, so it registers only its keys and a retention period that it has set.
	Publisher bool
}

// Member is this node's view of its cluster. Limits, Differences, FaultedNodes and DecidedElsewhere may be called at any time.
type Member struct {
	opt     Options
	process string
	address string
	view    atomic.Pointer[view]

	problems atomic.Pointer[[]storage.NodeProblem] // never nil

	// Only Join and Refresh use these, and their calls do not overlap.
	registeredAt time.Time // zero until the store has accepted the entry
	holdUntil    time.Time // no limit falls before this time
	faulted      []int64   // see storage.NodeEntry
	decided      []int64   // likewise
}

type view struct {
	limits      Limits
	differences string
	faulted     map[int64][]int64 // see FaultedNodes
	decided     map[int64]bool    // see DecidedElsewhere
}

// New returns a Member that applies its own limits until Join.
func New(opt Options) *Member {
	m := &Member{opt: opt, process: rand.Text()}
	m.view.Store(&view{limits: opt.Limits})
	m.ShareProblems(nil)
	return m
}

// Serve marks the node as a server. Its address tells it from other nodes on the host, and
// identifies it after a restart with a new data directory. settings adds to Options.Settings.
// Call it before Join.
func (m *Member) Serve(address string, settings map[string]string) {
	m.address = address
	maps.Copy(m.opt.Settings, settings)
	m.opt.Publisher = false
}

// ShareProblems sets the problems that the next Refresh stores. It may be called at any time.
func (m *Member) ShareProblems(problems []storage.NodeProblem) { m.problems.Store(&problems) }

// Limits returns the limits that apply in the cluster.
func (m *Member) Limits() Limits { return m.view.Load().limits }

// Differences describes the settings in which another node differs from this one, or returns "".
func (m *Member) Differences() string { return m.view.Load().differences }

// FaultedNodes returns the epochs of the other nodes that cannot send to an endpoint, by the
// endpoint's key. The result must not be changed.
func (m *Member) FaultedNodes() map[int64][]int64 { return m.view.Load().faulted }

// DecidedElsewhere reports whether another running node has recently made a decision at an endpoint without an attempt.
func (m *Member) DecidedElsewhere(endpoint int64) bool { return m.view.Load().decided[endpoint] }

// Join registers the node. It fails, and changes nothing, if the node lacks a master key that is
// in use, or would encrypt with one that a running node lacks.
func (m *Member) Join(ctx context.Context) error {
	known, err := m.checkStoredKeys(ctx)
	if err != nil {
		return err
	}
	if m.opt.Registry != nil {
		if err := m.joinRegistry(ctx, known); err != nil {
			return err
		}
	}
	if err := m.opt.Keys.Check(ctx, m.opt.Store, m.opt.KeyLost); err != nil {
		return err
	}
	return m.opt.Keys.ForgetOtherKeys(ctx, m.opt.Store)
}

// joinRegistry only reads a registry that it cannot write: one locked row must not keep every node
// from starting, and the recovery from a full disk needs a running node. Refresh repeats the write.
func (m *Member) joinRegistry(ctx context.Context, knownKeys []string) error {
	check := func(list *storage.NodeList) error { return checkRunningNodes(list, m.opt.Keys.IDs(), knownKeys) }
	err := m.update(ctx, check)
	if !storage.IsDiskFull(err) && !storage.IsLocked(err) {
		return err
	}
	list, err := m.opt.Registry.ReadNodes(ctx)
	if err != nil {
		return err
	}
	if err := check(list); err != nil {
		return err
	}
	m.reconcile(list)
	m.adopt(list)
	return nil
}

// Refresh reads the other nodes' entries, and tells them which endpoints this node cannot send to,
// and at which it has made decisions. It writes only if the registry is out of date.
func (m *Member) Refresh(ctx context.Context, faulted, decided []int64) error {
	m.faulted = faulted
	m.decided = decided
	list, err := m.opt.Registry.ReadNodes(ctx)
	if err != nil {
		return err
	}
	outdated := m.reconcile(list)
	m.adopt(list)
	if !outdated {
		return nil
	}
	return m.update(ctx, func(*storage.NodeList) error { return nil })
}

// update stores this node's entry and the others' absences, unless check fails.
func (m *Member) update(ctx context.Context, check func(*storage.NodeList) error) error {
	var stored *storage.NodeList
	err := m.opt.Registry.UpdateNodes(ctx, func(list *storage.NodeList) error {
		if err := check(list); err != nil {
			return err
		}
		m.reconcile(list)
		stored = list
		return nil
	})
	if err != nil {
		return err
	}
	if m.registeredAt.IsZero() {
		m.registeredAt = time.Now()
	}
	m.adopt(stored)
	return nil
}

// reconcile brings a snapshot up to date, and reports whether that changed it.
func (m *Member) reconcile(list *storage.NodeList) (changed bool) {
	self := m.entry(list.Self)
	i := slices.IndexFunc(list.Entries, func(e storage.NodeEntry) bool { return e.Process == m.process })
	switch {
	case i < 0:
		m.holdLimits(list)
		register(list, self)
		changed = true
	case !sameState(list.Entries[i], self):
		list.Entries[i] = self
		changed = true
	}
	if addUnknown(list) {
		changed = true
	}
	if noteAbsences(list) {
		changed = true
	}
	if m.mayForget() && forgetExpired(list) {
		changed = true
	}
	forgetSurplus(list, m.opt.Limits)
	return changed
}

// sameState compares the fields that change while a node runs.
func sameState(a, b storage.NodeEntry) bool {
	return a.Lease == b.Lease && slices.Equal(a.Faulted, b.Faulted) && slices.Equal(a.Decided, b.Decided) && slices.Equal(a.Problems, b.Problems)
}

// holdLimits keeps the present limits for a while if running nodes may have lost their entries:
// through a restore, which has also removed this node's, or because it is about to replace one.
func (m *Member) holdLimits(list *storage.NodeList) {
	registered := !m.registeredAt.IsZero()
	if !registered && !list.TookOver {
		return
	}
	m.holdUntil = time.Now().Add(reregistration)
	m.view.Store(&view{limits: m.Limits().widenedBy(list.Entries)})
	if registered {
		m.registeredAt = time.Now()
	}
}

// mayForget reports whether an absence that looks long really is. After downtime of the whole
// cluster, the other nodes first get time to start.
func (m *Member) mayForget() bool {
	r := m.opt.Clock.Read()
	if !r.Trusted() || r.Uptime < clock.Settle {
		return false
	}
	return !m.registeredAt.IsZero() && time.Since(m.registeredAt) >= clock.Settle
}

func (m *Member) adopt(list *storage.NodeList) {
	next := &view{limits: m.opt.Limits.widenedBy(list.Entries), differences: differences(list, m.entry(list.Self))}
	if time.Now().Before(m.holdUntil) {
		next.limits = next.limits.widenedBy([]storage.NodeEntry{entryOf(m.Limits())})
	}
	next.faulted = faultedNodes(list, m.process)
	next.decided = decidedEndpoints(list, m.process)
	m.view.Store(next)
}

// entry returns this node's registration.
func (m *Member) entry(place storage.NodePlace) storage.NodeEntry {
	entry := entryOf(m.opt.Limits)
	maps.Copy(entry.Settings, m.opt.Settings)
	if m.opt.Publisher {
		unset := func(flag string) bool { return flag != "retain" || m.opt.Limits.Retain == 0 }
		maps.DeleteFunc(entry.Settings, func(flag, _ string) bool { return unset(flag) })
		maps.DeleteFunc(entry.Limits, func(flag string, _ int64) bool { return unset(flag) })
	}
	entry.NodePlace = place
	if m.address != "" {
		entry.Name += " (" + m.address + ")"
	}
	entry.Process = m.process
	entry.Faulted = m.faulted
	entry.Decided = m.decided
	entry.Problems = *m.problems.Load()
	entry.Keys = m.opt.Keys.IDs()
	return entry
}

func entryOf(limits Limits) storage.NodeEntry {
	entry := storage.NodeEntry{Settings: map[string]string{}, Limits: map[string]int64{}}
	for _, field := range limits.fields() {
		entry.Settings[field.flag] = field.String()
		entry.Limits[field.flag] = *field.value
	}
	return entry
}
