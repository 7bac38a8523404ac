// Package membership registers a node's master keys and settings in the store, compares them with
// those of the other nodes, and keeps the store's retention periods. See docs/adr/0044-node-registry.md.
package membership

import (
	"context"
	"crypto/rand"
	"log/slog"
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
	Logger   *slog.Logger
	Limits   Limits            // a retention period may be Omitted
	Defaults Limits            // the retention periods of a new store
	Settings map[string]string // the other values that should be the same on all nodes, by the flag's name
	// Publisher marks an application that embeds the engine only to publish. Its defaults
	// are nobody's choice, so it registers only its keys and retention periods.
	Publisher bool
	// KeptLonger is retention.Checkpoints.KeptLonger.
	KeptLonger func(ctx context.Context, period time.Duration, cursor int64) (kept bool, next int64, err error)
}

// Member is this node's view of its cluster. Limits, Differences, UnknownPeriods, FaultedNodes and DecidedElsewhere may be called at any time.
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
	periods      periods   // nil until the store or the survey has given them
	survey       survey
	logged       *view // by logPeriods
}

type view struct {
	limits      Limits
	differences string
	unknown     string            // see UnknownPeriods
	faulted     map[int64][]int64 // see FaultedNodes
	decided     map[int64]bool    // see DecidedElsewhere
}

// New returns a Member that applies its own limits until Join.
func New(opt Options) *Member {
	m := &Member{opt: opt, process: rand.Text()}
	m.view.Store(&view{limits: m.ownLimits()})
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

// SetDefaultRetain replaces Options.Defaults.Retain. Call it before Join.
func (m *Member) SetDefaultRetain(period time.Duration) { m.opt.Defaults.Retain = period }

// ShareProblems sets the problems that the next Refresh stores. It may be called at any time.
func (m *Member) ShareProblems(problems []storage.NodeProblem) { m.problems.Store(&problems) }

// Limits returns the limits that apply in the cluster.
func (m *Member) Limits() Limits { return m.view.Load().limits }

// Differences describes the settings in which another node differs from this one, or returns "".
func (m *Member) Differences() string { return m.view.Load().differences }

// UnknownPeriods names the retention settings that the operator must set before anything is deleted by them, or returns "".
func (m *Member) UnknownPeriods() string { return m.view.Load().unknown }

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
	m.survey.registered = m.opt.Defaults
	recorded, err := m.loadPeriods(ctx)
	if err != nil {
		return err
	}
	m.view.Store(&view{limits: m.ownLimits()})
	list := &storage.NodeList{}
	if m.opt.Registry != nil {
		if list, err = m.joinRegistry(ctx, known); err != nil {
			return err
		}
	}
	m.adopt(list)
	if err := m.opt.Keys.Check(ctx, m.opt.Store, m.opt.KeyLost); err != nil {
		return err
	}
	// A full disk or a locked row must not prevent the start. Refresh repeats this, and reports a failure.
	_, _ = m.savePeriods(ctx, list, recorded)
	return m.opt.Keys.ForgetOtherKeys(ctx, m.opt.Store)
}

// joinRegistry only reads a registry that it cannot write: one locked row must not keep every node
// from starting, and the recovery from a full disk needs a running node. Refresh repeats the write.
func (m *Member) joinRegistry(ctx context.Context, knownKeys []string) (*storage.NodeList, error) {
	check := func(list *storage.NodeList) error { return checkRunningNodes(list, m.opt.Keys.IDs(), knownKeys) }
	list, err := m.update(ctx, check)
	if !storage.IsDiskFull(err) && !storage.IsLocked(err) {
		return list, err
	}
	if list, err = m.opt.Registry.ReadNodes(ctx); err != nil {
		return nil, err
	}
	if err := check(list); err != nil {
		return nil, err
	}
	m.reconcile(list)
	return list, nil
}

// Refresh reads the other nodes' entries and the store's periods. It tells the other nodes which endpoints
// this node cannot send to, and at which it has made decisions. It writes only what is out of date.
// With more, call it again at once.
func (m *Member) Refresh(ctx context.Context, faulted, decided []int64) (more bool, err error) {
	m.faulted = faulted
	m.decided = decided
	list := &storage.NodeList{}
	if m.opt.Registry != nil {
		if list, err = m.opt.Registry.ReadNodes(ctx); err != nil {
			return false, err
		}
	}
	// The periods are read second, so they include that of a node whose entry no longer names it.
	recorded, err := m.loadPeriods(ctx)
	if err != nil {
		return false, err
	}
	outdated := m.opt.Registry != nil && m.reconcile(list)
	m.adopt(list)
	defer m.logPeriods()
	if outdated {
		if _, err := m.update(ctx, func(*storage.NodeList) error { return nil }); err != nil {
			return false, err
		}
	}
	return m.savePeriods(ctx, list, recorded)
}

// update stores this node's entry and the others' absences, unless check fails.
func (m *Member) update(ctx context.Context, check func(*storage.NodeList) error) (stored *storage.NodeList, err error) {
	err = m.opt.Registry.UpdateNodes(ctx, func(list *storage.NodeList) error {
		if err := check(list); err != nil {
			return err
		}
		m.reconcile(list)
		stored = list
		return nil
	})
	if err != nil {
		return nil, err
	}
	if m.registeredAt.IsZero() {
		m.registeredAt = time.Now()
	}
	return stored, nil
}

// reconcile brings a snapshot up to date, and reports whether that changed it.
func (m *Member) reconcile(list *storage.NodeList) (changed bool) {
	if m.periods == nil {
		m.noteRegistered(list)
	}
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
	if noteAbsences(list) {
		changed = true
	}
	if m.mayForget() && forgetExpired(list) {
		changed = true
	}
	forgetSurplus(list, m.ownLimits())
	return changed
}

// sameState compares the fields that change while a node runs.
func sameState(a, b storage.NodeEntry) bool {
	return a.Lease == b.Lease && maps.Equal(a.Limits, b.Limits) &&
		slices.Equal(a.Faulted, b.Faulted) && slices.Equal(a.Decided, b.Decided) && slices.Equal(a.Problems, b.Problems)
}

// holdLimits keeps the present limits for a while if running nodes may have lost their entries:
// through damage, through a restore, which has also removed this node's, or because it is about to replace one.
func (m *Member) holdLimits(list *storage.NodeList) {
	registered := !m.registeredAt.IsZero()
	if !registered && !list.TookOver && !list.Damaged {
		return
	}
	m.holdUntil = time.Now().Add(reregistration)
	held := m.Limits().widenedBy(list.Entries)
	for _, field := range held.periods() {
		if stored, known := m.periods[field.flag]; known && exceeds(stored, *field.value) {
			*field.value = stored
		}
	}
	m.view.Store(&view{limits: held})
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
	next := &view{limits: m.ownLimits().widenedBy(list.Entries), differences: differences(list, m.entry(list.Self)), unknown: m.unknownPeriods()}
	if time.Now().Before(m.holdUntil) {
		next.limits = next.limits.widenedBy([]storage.NodeEntry{entryOf(m.Limits())})
	}
	next.faulted = faultedNodes(list, m.process)
	next.decided = decidedEndpoints(list, m.process)
	m.view.Store(next)
}

// entry returns this node's registration. An omitted period is missing from its Settings. Its Limits have
// the store's period instead, because a node of 1.3 does not read that, and would apply its own.
func (m *Member) entry(place storage.NodePlace) storage.NodeEntry {
	entry := entryOf(m.ownLimits())
	maps.Copy(entry.Settings, m.opt.Settings)
	named := map[string]bool{}
	for _, field := range m.opt.Limits.periods() {
		named[field.flag] = *field.value != Omitted
	}
	omitted := func(flag string) bool {
		isNamed, isPeriod := named[flag]
		return !isNamed && (isPeriod || m.opt.Publisher)
	}
	maps.DeleteFunc(entry.Settings, func(flag, _ string) bool { return omitted(flag) })
	if m.opt.Publisher {
		maps.DeleteFunc(entry.Limits, func(flag string, _ int64) bool { return omitted(flag) })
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
