package intake

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/engine/internal/lifecycle"
	"github.com/surehook/surehook/internal/core/storage"
)

const (
	widePart    = 500 // endpoints between two saves of the progress
	wideWriters = 32  // concurrent writes, which share the store's transactions
	wideSetting = "wide_fanouts"
)

// Wide completes the fan-out of events that match more endpoints than one transaction
// should hold. The remainder is saved before the event is, so a crash loses no delivery;
// see docs/adr/0006.
type Wide struct {
	Store   wideStore
	Index   *fanout.Index
	Gate    *lifecycle.Gate
	Handoff *Handoff
	Log     *slog.Logger
	Wake    func(endpoint int64)    // called after a delivery was stored
	Retire  func(endpoints []int64) // called with the sentinels that an event has ended

	mu   sync.Mutex
	jobs []*wideJob
}

type wideStore interface {
	storage.History
	storage.Replays
	storage.Sentinels
	storage.Settings
}

// wideJob is the part of an event's fan-out that is still to be written.
type wideJob struct {
	Tenant string `json:"tenant"`
	ID     string `json:"id"`
	// Twin is the key of an event that had the ID already, and so was not stored by this job's append.
	Twin int64 `json:"twin,omitempty"`
	// At is set only by releases up to 1.0.0, which recognized a twin by its earlier time.
	At     time.Time `json:"at,omitzero"`
	Packed []byte    `json:"keys"` // the differences of Keys, as varints
	Keys   []int64   `json:"-"`    // of endpoints, ascending
	all    int       // the initial length of Keys

	event *surehook.Event // if set, it is passed to Handoff when the job ends
}

func newWideJob(ev *surehook.Event, endpoints []*surehook.Endpoint) *wideJob {
	j := &wideJob{Tenant: ev.Tenant, ID: ev.ID, Keys: make([]int64, len(endpoints)), all: len(endpoints)}
	for i, ep := range endpoints {
		j.Keys[i] = ep.Key
	}
	return j
}

func (j *wideJob) pack() {
	j.Packed = j.Packed[:0]
	last := int64(0)
	for _, k := range j.Keys {
		j.Packed = binary.AppendUvarint(j.Packed, uint64(k-last))
		last = k
	}
}

func (j *wideJob) unpack() {
	last := int64(0)
	for b := j.Packed; len(b) > 0; {
		d, n := binary.Uvarint(b)
		if n <= 0 {
			return
		}
		last += int64(d)
		j.Keys = append(j.Keys, last)
		b = b[n:]
	}
}

// save changes the list of jobs and stores it. After an error, the list is unchanged.
func (w *Wide) save(ctx context.Context, change func([]*wideJob) []*wideJob) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	jobs := change(slices.Clone(w.jobs))
	for _, j := range jobs {
		j.pack()
	}
	b, err := json.Marshal(jobs)
	if err != nil {
		return err
	}
	if _, err := w.Store.PutSetting(ctx, wideSetting, b, true); err != nil {
		return err
	}
	w.jobs = jobs
	return nil
}

// plan saves the jobs of an append, and must precede it.
func (w *Wide) plan(ctx context.Context, jobs map[int]*wideJob) error {
	if len(jobs) == 0 {
		return nil
	}
	for _, j := range jobs {
		twin, err := storage.AllowDamaged(w.Store.Event(ctx, &j.Tenant, j.ID))
		if err == nil {
			j.Twin = twin.Key
		} else if surehook.CodeOf(err) != surehook.NotFound {
			return err
		}
	}
	return w.save(ctx, func(all []*wideJob) []*wideJob {
		for _, j := range jobs {
			all = append(all, j)
		}
		return all
	})
}

// appendFailed drops the jobs if nothing was stored. If that is unknown, each job looks for its event.
func (w *Wide) appendFailed(jobs map[int]*wideJob, nothing bool) {
	for _, j := range jobs {
		if nothing {
			w.end(j)
		} else {
			w.run(j, 0)
		}
	}
}

// end removes a job. If that fails, the next start finds that the job has nothing left to do.
func (w *Wide) end(j *wideJob) {
	err := w.save(context.Background(), func(all []*wideJob) []*wideJob {
		return slices.DeleteFunc(all, func(x *wideJob) bool { return x == j })
	})
	if err != nil {
		w.Log.Warn("cannot mark a large fan-out as finished", "event_id", j.ID, "error", err)
	}
}

// Resume continues the jobs of an earlier process in the background.
func (w *Wide) Resume(ctx context.Context) error {
	b, err := w.Store.Setting(ctx, wideSetting)
	if surehook.CodeOf(err) == surehook.NotFound {
		return nil
	}
	if err != nil {
		return err
	}
	if err := json.Unmarshal(b, &w.jobs); err != nil {
		return err
	}
	for _, j := range w.jobs {
		j.unpack()
	}
	for _, j := range slices.Clone(w.jobs) {
		w.run(j, 0)
	}
	return nil
}

// run writes a job's deliveries in the background. event is the event's key, or 0 if it is unknown.
func (w *Wide) run(j *wideJob, event int64) {
	w.Gate.Go(func() {
		for wait := 100 * time.Millisecond; ; wait = min(2*wait, 10*time.Second) {
			err := w.writeParts(j, event)
			if w.Gate.Context().Err() != nil {
				return // the job continues after the next start
			}
			if err == nil {
				w.end(j)
				if j.event != nil {
					w.Handoff.put(j.event)
				}
				return
			}
			w.Log.Warn("a large fan-out is waiting for the store", "event_id", j.ID, "endpoints", len(j.Keys), "error", err)
			if lifecycle.Sleep(w.Gate.Context(), wait) != nil {
				return
			}
		}
	})
}

// writeParts saves the progress after each part, so a crash repeats at most one part.
func (w *Wide) writeParts(j *wideJob, event int64) error {
	if event == 0 {
		ev, err := w.Store.Event(w.Gate.Context(), &j.Tenant, j.ID)
		switch {
		case surehook.CodeOf(err) == surehook.NotFound:
			return nil // it was never stored
		case err != nil:
			return err
		case ev.Key == j.Twin, ev.CreatedAt.Before(j.At.Add(-time.Second)):
			return nil // the event was refused, because an older one has its ID
		}
		event = ev.Key
	}
	for len(j.Keys) > 0 {
		part := j.Keys[:min(widePart, len(j.Keys))]
		failed, err := w.writePart(part, event)
		rest := slices.Concat(failed, j.Keys[len(part):])
		w.set(j, rest) // even if saving fails, so that no delivery is written twice
		if err != nil {
			return err
		}
		if err := w.save(w.Gate.Context(), func(all []*wideJob) []*wideJob { return all }); err != nil {
			return err
		}
	}
	return nil
}

func (w *Wide) set(j *wideJob, keys []int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	j.Keys = keys
}

// writePart stores the deliveries of some endpoints, and returns the endpoints for which that
// failed. The deliveries of sentinels share one write.
func (w *Wide) writePart(keys []int64, event int64) ([]int64, error) {
	keys, sentinels := w.splitSentinels(keys)
	ordinary, err := w.writeSentinels(sentinels, event)
	if err != nil {
		return slices.Sorted(slices.Values(slices.Concat(keys, sentinels))), err
	}
	keys = append(keys, ordinary...)
	next := make(chan int64)
	var mu sync.Mutex
	var failed []int64
	var last error
	var writers sync.WaitGroup
	for range min(wideWriters, len(keys)) {
		writers.Go(func() {
			for key := range next {
				_, err := w.Store.Replay(w.Gate.Context(), key, []int64{event}, nil)
				switch {
				case err == nil:
					w.Wake(key)
				case surehook.CodeOf(err) == surehook.NotFound, surehook.CodeOf(err) == surehook.Conflict:
					// The endpoint was deleted, or the event was erased.
				default:
					mu.Lock()
					failed, last = append(failed, key), err
					mu.Unlock()
				}
			}
		})
	}
	for _, key := range keys {
		next <- key
	}
	close(next)
	writers.Wait()
	slices.Sort(failed)
	return failed, last
}

// splitSentinels separates the endpoints of sentinels from the others.
func (w *Wide) splitSentinels(keys []int64) (others, sentinels []int64) {
	for _, key := range keys {
		if ep := w.Index.Endpoint(key); ep != nil && ep.Sentinel != nil {
			sentinels = append(sentinels, key)
		} else {
			others = append(others, key)
		}
	}
	return others, sentinels
}

// writeSentinels continues the fan-out of a stored event at sentinels. It returns those that
// need an ordinary delivery instead; see fanout.MatchSentinel.
func (w *Wide) writeSentinels(endpoints []int64, event int64) (ordinary []int64, err error) {
	if len(endpoints) == 0 {
		return nil, nil
	}
	ev, err := w.Store.EventByKey(w.Gate.Context(), event)
	if surehook.CodeOf(err) == surehook.NotFound {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	terminal := sync.OnceValue(ev.Terminal)
	targets := make([]storage.Target, 0, len(endpoints))
	for _, key := range endpoints {
		ep := w.Index.Endpoint(key)
		if ep == nil || ep.Sentinel == nil {
			continue // the endpoint was deleted in the meantime
		}
		what, ok := fanout.MatchSentinel(ep, ev, terminal)
		if !what.Sentinel {
			ordinary = append(ordinary, key)
		} else if ok {
			targets = append(targets, storage.Target{EndpointKey: key, Inbox: ep.Inbox, Match: what, Remote: true})
		}
	}
	out, err := w.Store.AddMatches(w.Gate.Context(), ev, targets)
	if err != nil {
		return nil, err
	}
	for _, d := range out.Deliveries {
		if d.ID != 0 {
			w.Wake(d.EndpointKey)
		}
	}
	w.Retire(out.Ended)
	return ordinary, nil
}
