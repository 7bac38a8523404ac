package dispatch

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

const (
	// outageCheck is how often a resolver or proxy that is down is checked.
	outageCheck = 2 * time.Second
	// outageListed is how long an endpoint counts as affected after its last failed request.
	outageListed = 3 * schedule.FaultRetry
)

// Faults keeps the operator's failures from counting as the customer's. A request that
// fails because of this node's keys, resolver, proxy or release does not become an attempt.
// Its lane is held on this node until the cause ends, and the fault is listed meanwhile.
type Faults struct {
	d        *Dispatcher
	withheld atomic.Int64                      // for secrets
	others   atomic.Pointer[map[int64][]int64] // see SetOtherNodes

	mu        sync.Mutex // the last lock to be taken
	endpoints map[int64]endpointFault
	watched   map[*egress.Monitor]bool
}

type endpointFault struct {
	engineparts.Fault
	id         string
	version    int64
	dependency *egress.Monitor // nil if the fault lasts until the endpoint changes
	seen       time.Time
	holds      bool // the lane waits for it to end, on this node only
}

func newFaults(d *Dispatcher) *Faults {
	f := &Faults{d: d, endpoints: map[int64]endpointFault{}, watched: map[*egress.Monitor]bool{}}
	f.others.Store(new(map[int64][]int64))
	return f
}

// excuses reports whether a request has failed by a fault of the operator's, and must not
// count. It lists that fault in any case. It may wait some seconds for a check.
func (f *Faults) excuses(l *lane, p *schedule.Policy, route *request.Route, res *egress.Result) bool {
	if res.Code == surehook.OK { // also a delivery that ended for its age
		return false
	}
	if fault := route.Fault(); fault != nil {
		f.addLasting(l, p, *fault)
		return f.excusesRoute(p, fault.Kind)
	}
	suspect := res.Suspect
	if suspect == nil {
		return false
	}
	if p.FixedSchedule() { // its retry must not wait for the check
		f.d.run(task{f: func() { f.blame(p, suspect) }})
		return false
	}
	return f.blame(p, suspect)
}

func (f *Faults) excusesRoute(p *schedule.Policy, kind engineparts.FaultKind) bool {
	if kind != engineparts.SecretUnavailable {
		return true
	}
	if p.FixedSchedule() {
		return false
	}
	f.withheld.Add(1)
	return true
}

// blame reports whether a dependency is down, and then watches for its return.
func (f *Faults) blame(p *schedule.Policy, suspect *egress.Dependency) bool {
	err := suspect.Blame(f.d.ctx)
	if err == nil {
		return false
	}
	fault := engineparts.Fault{Kind: engineparts.ResolverUnreachable, Cause: err.Error()}
	if suspect.Kind == egress.Proxy {
		fault.Kind = engineparts.ProxyUnreachable
	}
	f.add(p, fault, suspect.Monitor)
	return true
}

// addLasting lists a fault of a lane's configuration, unless that has changed since the request began.
func (f *Faults) addLasting(l *lane, p *schedule.Policy, fault engineparts.Fault) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state.Policy() == p {
		f.add(p, fault, nil)
	}
}

func (f *Faults) add(p *schedule.Policy, fault engineparts.Fault, dependency *egress.Monitor) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.endpoints[p.Key] = endpointFault{Fault: fault, id: p.ID, version: p.Version, dependency: dependency, seen: f.d.now(), holds: !p.FixedSchedule()}
	if dependency != nil && !f.watched[dependency] {
		f.watched[dependency] = true
		f.d.work.Go(func() { f.watch(dependency) })
	}
}

// watch resumes the lanes that wait for a dependency when it works again. It also ends when
// no endpoint needs that, because some resolvers never answer for the root.
func (f *Faults) watch(dependency *egress.Monitor) {
	for f.d.sleep(outageCheck) {
		works := dependency.Check(f.d.open) == nil
		resumed, done := f.clear(dependency, works)
		for _, key := range resumed {
			if l := f.d.lane(key); l != nil {
				l.handle(schedule.FaultEnded{})
			}
		}
		if done {
			return
		}
	}
}

// clear removes the faults of a dependency: all if it works, otherwise the old ones. It
// returns their endpoints, and whether none is left.
func (f *Faults) clear(dependency *egress.Monitor, works bool) (cleared []int64, done bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := f.d.now()
	done = true
	for key, fault := range f.endpoints {
		switch {
		case fault.dependency != dependency:
		case works, now.Sub(fault.seen) > outageListed:
			delete(f.endpoints, key)
			cleared = append(cleared, key)
		default:
			done = false
		}
	}
	f.watched[dependency] = !done
	return cleared, done
}

// configured forgets the fault of an endpoint's earlier configuration. A missing profile is
// known without a request, and the endpoint's state holds its deliveries on every node.
func (f *Faults) configured(e *surehook.Endpoint) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch old := f.endpoints[e.Key]; {
	case e.Deleted:
		delete(f.endpoints, e.Key)
	case profiles.Missing(e):
		fault := engineparts.Fault{Kind: engineparts.ProfileMissing, Cause: "the profile " + e.Profile + " does not exist"}
		f.endpoints[e.Key] = endpointFault{Fault: fault, id: e.ID}
	case old.Kind == engineparts.ProfileMissing, old.version != e.Version:
		delete(f.endpoints, e.Key)
	}
}

// reset forgets all faults, before all endpoints are replaced.
func (f *Faults) reset() {
	f.mu.Lock()
	defer f.mu.Unlock()
	clear(f.endpoints)
}

// Current implements engineparts.Faults.
func (f *Faults) Current() []engineparts.FaultSummary {
	f.mu.Lock()
	defer f.mu.Unlock()
	kinds := map[engineparts.FaultKind]engineparts.FaultSummary{}
	for _, fault := range f.endpoints {
		summary := kinds[fault.Kind]
		summary.Endpoints++
		if summary.Example == "" || fault.id < summary.Example {
			summary.Fault = fault.Fault
			summary.Example = fault.id
		}
		kinds[fault.Kind] = summary
	}
	return slices.SortedFunc(maps.Values(kinds), func(a, b engineparts.FaultSummary) int { return cmp.Compare(a.Kind, b.Kind) })
}

// WithheldForSecrets implements engineparts.Faults.
func (f *Faults) WithheldForSecrets() int64 { return f.withheld.Load() }
