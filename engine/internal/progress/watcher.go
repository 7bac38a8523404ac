// Package progress finds endpoints whose due deliveries no node is sending. It judges by the
// attempts in the store and by the decisions that nodes make without an attempt, so it sees a
// stall of any node, whether or not that reports an error.
package progress

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch"
	"github.com/surehook/surehook/internal/core/storage"
)

const (
	// Every is the interval of Check.
	Every = 30 * time.Second
	// stalledAfter exceeds the longest wait of a batch plus the longest request, and a crashed node's default lease.
	stalledAfter = 150 * time.Second

	maxChecked = 200 // endpoints whose attempts one Check reads
	maxNamed   = 3   // endpoints in the description
)

type store interface {
	DueEndpoints(ctx context.Context) ([]storage.EndpointDue, error)
	Endpoint(ctx context.Context, id string) (*surehook.Endpoint, error)
	LatestAttempts(ctx context.Context, endpoints []int64) (map[int64]surehook.Attempt, error)
	RepairCounters(ctx context.Context, endpoint int64, due time.Time) (repaired bool, err error)
}

// Watcher reports an endpoint as stalled if it has had due deliveries for stalledAfter, and no
// node has made an attempt or another decision about them. A failing receiver may get no attempt
// for a long time, so an endpoint whose latest attempt failed is never stalled.
type Watcher struct {
	Store store
	Lanes interface {
		Lanes(limit int) []dispatch.LaneStats
		Look()
	}
	// Endpoint returns an endpoint, or nil if it is unknown, and whether its deliveries are sent or can be pulled.
	Endpoint func(key int64) (ep *surehook.Endpoint, sends bool)
	// Decisions has this node's decisions, and DecidedElsewhere reports a recent one of another node.
	Decisions        *Decisions
	DecidedElsewhere func(endpoint int64) bool
	// Reason returns why this node is not sending to an endpoint, or "".
	Reason    func(*surehook.Endpoint) string
	StoreNow  func() time.Time
	Monotonic func() time.Time

	waiting     map[int64]*waiting // by endpoint; only Check uses it
	description atomic.Pointer[string]
}

// waiting is an endpoint that had due deliveries at consecutive checks.
type waiting struct {
	endpoint *surehook.Endpoint
	since    time.Time // the first of those checks, or the last that found progress
	due      time.Time // the earliest in the store, if any was found there
}

// Describe names the endpoints that were stalled at the last Check, or returns "".
func (w *Watcher) Describe() string {
	if text := w.description.Load(); text != nil {
		return *text
	}
	return ""
}

// Check updates Describe, and repairs the deliveries that damage has stalled. Calls must not overlap.
func (w *Watcher) Check(ctx context.Context) error {
	if err := w.findWaiting(ctx); err != nil {
		// Nothing can be sent without the store, which is reported as such.
		w.waiting = nil
		w.description.Store(nil)
		return err
	}
	suspects := w.suspects()
	stalled, err := w.findStalled(ctx, suspects, w.Decisions.Recent())
	if err != nil {
		return err
	}
	w.description.Store(new(w.describe(stalled)))
	return w.repair(ctx, suspects)
}

// repair looks at every suspect, because an endpoint's other deliveries may hide that one is stalled.
func (w *Watcher) repair(ctx context.Context, suspects []*waiting) error {
	for _, s := range suspects {
		repaired, err := w.Store.RepairCounters(ctx, s.endpoint.Key, s.due)
		if err != nil {
			return err
		}
		if repaired {
			w.Lanes.Look()
		}
	}
	return nil
}

// findWaiting notes the endpoints with due deliveries in the store or in this node's queues.
func (w *Watcher) findWaiting(ctx context.Context) error {
	due, err := w.Store.DueEndpoints(ctx)
	if err != nil {
		return err
	}
	found := map[int64]*waiting{}
	now := w.StoreNow()
	for _, d := range due {
		if !d.Due.After(now) {
			w.note(found, d.EndpointKey, d.Due)
		}
	}
	for _, lane := range w.Lanes.Lanes(math.MaxInt) {
		if lane.Queued > 0 {
			w.note(found, lane.Endpoint.Key, time.Time{})
		}
	}
	w.waiting = found
	return nil
}

// note adds an endpoint to found, unless its own settings explain a wait.
func (w *Watcher) note(found map[int64]*waiting, key int64, due time.Time) {
	ep, sends := w.Endpoint(key)
	if !sends || waitsByChoice(ep) {
		return
	}
	entry := cmp.Or(w.waiting[key], &waiting{since: w.Monotonic(), due: due})
	entry.endpoint = ep
	if due.After(entry.due) { // the oldest delivery has left
		entry.due = due
		entry.since = w.Monotonic()
	}
	found[key] = entry
}

// waitsByChoice reports whether an endpoint's owner can make it go without a decision for stalledAfter.
func waitsByChoice(ep *surehook.Endpoint) bool {
	if ep.Pulled() || ep.Recovering {
		return true
	}
	const requests = 16 // the rate is divided between the nodes
	return ep.Limits.Rate > 0 && ep.Limits.Rate*stalledAfter.Seconds() < requests
}

// suspects returns the endpoints that have waited longest, and for at least stalledAfter.
func (w *Watcher) suspects() []*waiting {
	now := w.Monotonic()
	suspects := slices.DeleteFunc(slices.Collect(maps.Values(w.waiting)), func(s *waiting) bool { return now.Sub(s.since) < stalledAfter })
	slices.SortFunc(suspects, func(a, b *waiting) int {
		return cmp.Or(a.since.Compare(b.since), cmp.Compare(a.endpoint.Key, b.endpoint.Key))
	})
	return suspects[:min(len(suspects), maxChecked)]
}

// findStalled returns the suspects whose wait has no explanation. decided is Decisions.Recent.
func (w *Watcher) findStalled(ctx context.Context, suspects []*waiting, decided []int64) ([]*waiting, error) {
	if len(suspects) == 0 {
		return nil, nil
	}
	keys := make([]int64, len(suspects))
	for i, s := range suspects {
		keys[i] = s.endpoint.Key
	}
	latest, err := w.Store.LatestAttempts(ctx, keys)
	if err != nil {
		return nil, err
	}
	var stalled []*waiting
	for _, s := range suspects {
		_, explained := slices.BinarySearch(decided, s.endpoint.Key)
		explained = explained || w.DecidedElsewhere(s.endpoint.Key)
		if attempt, found := latest[s.endpoint.Key]; found && !explained {
			if explained, err = w.explains(ctx, s.endpoint, &attempt); err != nil {
				return nil, err
			}
		}
		if explained {
			s.since = w.Monotonic()
		} else {
			stalled = append(stalled, s)
		}
	}
	return stalled, nil
}

// explains reports whether an endpoint's latest attempt shows progress, or a failing receiver.
func (w *Watcher) explains(ctx context.Context, ep *surehook.Endpoint, latest *surehook.Attempt) (bool, error) {
	switch {
	case latest.Status != surehook.AttemptSucceeded:
		return true, nil
	case w.StoreNow().Sub(latest.CreatedAt.Add(latest.Duration)) < stalledAfter:
		return true, nil
	case !latest.Test:
		return false, nil
	}
	// A receiver can accept a test and fail every delivery.
	stored, err := w.Store.Endpoint(ctx, ep.ID)
	if err != nil {
		return false, err
	}
	return stored.Health.ConsecutiveFailures > 0, nil
}

func (w *Watcher) describe(stalled []*waiting) string {
	var named []string
	for _, s := range stalled[:min(len(stalled), maxNamed)] {
		named = append(named, fmt.Sprintf("%s (waiting reason on this node: %s)", s.endpoint.ID, cmp.Or(w.Reason(s.endpoint), "none")))
	}
	if len(stalled) > maxNamed {
		named = append(named, "and others")
	}
	return strings.Join(named, ", ")
}
