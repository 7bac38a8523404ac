package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
)

const (
	batchEvents  = 100
	batchWindow  = 8192 // events published but not yet delivered: enough to fill every request in flight
	orderedDelay = 100 * time.Millisecond
)

// batchRow compares batches with single requests. Its figures are medians of the rounds.
type batchRow struct {
	Store      string  `json:"store"`
	Ordered    bool    `json:"ordered"`
	Single     float64 `json:"single_per_s"`
	Batched    float64 `json:"batched_per_s"`
	PerRequest float64 `json:"events_per_request"`
	Ratio      float64 `json:"ratio"`
	Lowest     float64 `json:"lowest_ratio"`
	Highest    float64 `json:"highest_ratio"`
	Target     float64 `json:"target_ratio"`
}

// batchFigures is the result of one run.
type batchFigures struct {
	figures
	PerRequest float64 `json:"events_per_request"`
}

// batches measures an unordered endpoint and one ordered owner on each store.
func (b *bench) batches(ctx context.Context) error {
	for _, st := range b.stores {
		for _, r := range []batchRow{{Store: st.name, Target: 2}, {Store: st.name, Ordered: true, Target: 50}} {
			if err := b.compareBatches(ctx, st, &r); err != nil {
				return err
			}
			b.rep.Batches = append(b.rep.Batches, r)
		}
	}
	return nil
}

func (b *bench) compareBatches(ctx context.Context, st store, r *batchRow) error {
	s := scenario{Remote: b.rc, Database: st.dsn, Size: b.size, WarmMs: 1500, RunMs: 3000, InFlight: workers, Ordered: r.Ordered}
	if !r.Ordered {
		// An ordered owner needs only the default window, which is published within the warm-up.
		s.Window = batchWindow
	}
	var singles, batches, sizes, ratios []float64
	for range max(b.rounds, 1) {
		s.Batch = surehook.Batch{}
		single, err := in[batchFigures](ctx, "batch", s)
		if err != nil {
			return err
		}
		s.Batch = surehook.Batch{MaxEvents: batchEvents, MaxWait: 500 * time.Millisecond}
		batched, err := in[batchFigures](ctx, "batch", s)
		if err != nil {
			return err
		}
		singles = append(singles, single.PerS)
		batches = append(batches, batched.PerS)
		sizes = append(sizes, batched.PerRequest)
		ratios = append(ratios, batched.PerS/single.PerS)
		progress("%s: single %.0f/s (%.0f µs CPU), batched %.0f/s (%.0f µs CPU)", r.name(), single.PerS, single.CPU, batched.PerS, batched.CPU)
	}
	r.Single = median(singles)
	r.Batched = median(batches)
	r.PerRequest = median(sizes)
	r.Ratio = median(ratios)
	r.Lowest = slices.Min(ratios)
	r.Highest = slices.Max(ratios)
	return nil
}

func (r *batchRow) name() string {
	if r.Ordered {
		return fmt.Sprintf("%s, batches, one ordered owner, %s per request", r.Store, orderedDelay)
	}
	return r.Store + ", batches, unordered"
}

func (b *bench) batchRows() {
	for _, r := range b.rep.Batches {
		row(r.name(), "%.0f/s with %.0f events per request, **%.2f ×** the %.0f/s of single requests (%.2f to %.2f; target %.0f)",
			r.Batched, r.PerRequest, r.Ratio, r.Single, r.Lowest, r.Highest, r.Target)
	}
}

// engineBatches measures the events per second that are published and delivered to one endpoint.
func engineBatches(ctx context.Context, s scenario) (any, error) {
	if err := s.Remote.reset(""); err != nil {
		return nil, err
	}
	r, err := newRig(ctx, s)
	if err != nil {
		return nil, err
	}
	f, err := r.floodBatches(ctx, s)
	if err := errors.Join(err, r.close()); err != nil {
		return nil, err
	}
	requests, err := s.Remote.arrivals()
	if err != nil {
		return nil, err
	}
	if f.PerS == 0 {
		return nil, errors.New("no event was delivered")
	}
	return batchFigures{figures: f, PerRequest: float64(r.delivered.Load()) / float64(requests.Count)}, nil
}

func (r *rig) floodBatches(ctx context.Context, s scenario) (figures, error) {
	w := engine.Webhook{URL: s.Remote.URL + "/whole/instant", EventTypes: []string{"bench.0"}, Envelope: surehook.EnvelopePayload,
		Limits: surehook.Limits{Concurrency: workers}, Ordered: s.Ordered, Batch: s.Batch}
	if s.Ordered {
		w.URL = s.Remote.URL + "/whole/slow"
		r.owner = "bench"
	}
	if _, _, err := r.e.CreateWebhook(ctx, w, engine.Actor{}); err != nil {
		return figures{}, err
	}
	return r.flood(ctx, 1, callers, s.Size, s.warm(), s.run())
}

// readWhole is a receiver that reads a body of any size, and responds after a delay.
func (rc *receiver) readWhole(delay time.Duration) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		time.Sleep(delay)
		rc.mu.Lock()
		defer rc.mu.Unlock()
		rc.count++
	}
}
