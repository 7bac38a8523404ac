package traffic

import (
	"net/http"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

func newEvents(n int) []*event {
	var l ledger
	s := &stream{start: time.Now()}
	for range n {
		l.add(s, singleTenant)
	}
	return s.events
}

func TestRandomReceiverFailsOnlyFirstAttempts(t *testing.T) {
	c := &randomReceiver{seed: 1, errorRate: 0.05, statuses: []int{http.StatusServiceUnavailable}}
	events := newEvents(10_000)
	failed := 0
	for _, e := range events {
		if c.handle(t.Context(), e) == http.StatusServiceUnavailable {
			failed++
		}
	}
	if failed < 400 || failed > 600 {
		t.Errorf("%d first attempts failed, want about 500", failed)
	}
	if missing := events[0].stream.missing(); missing != 0 {
		t.Errorf("%d first attempts did not count as arrivals", missing)
	}
	for _, e := range events {
		if status := c.handle(t.Context(), e); status != http.StatusNoContent {
			t.Fatalf("a retry got %d", status)
		}
	}
}

func TestSeedDeterminesReceivers(t *testing.T) {
	draw := func(seed uint64) []*randomReceiver {
		return drawReceivers(Params{Seed: seed, Tenants: 300, Rate: 12, Latency: 2 * time.Second})
	}
	receivers := draw(1)
	if !reflect.DeepEqual(receivers, draw(1)) {
		t.Error("the same seed gave different receivers")
	}
	if reflect.DeepEqual(receivers, draw(2)) {
		t.Error("different seeds gave the same receivers")
	}
	limited := 0
	for _, c := range receivers {
		if c.median < 50*time.Millisecond || c.median > 2*time.Second {
			t.Errorf("median %v is out of range", c.median)
		}
		if c.workers == 0 {
			continue
		}
		limited++
		if float64(c.workers) <= 2.5*12*c.median.Seconds() {
			t.Errorf("%d workers are too few for a median of %v", c.workers, c.median)
		}
	}
	if limited != 100 {
		t.Errorf("%d receivers have a worker limit, want 100", limited)
	}
}

func TestTenantIsLateAboveTenPercent(t *testing.T) {
	s := new(stream)
	for tenant, slowest := range map[string][]time.Duration{
		"on time": {lateAfter, forever},
		"late":    {lateAfter + time.Millisecond, lateAfter + time.Millisecond},
		"missing": {forever, forever},
	} {
		for _, arrived := range slices.Concat(make([]time.Duration, 8), slowest) {
			s.events = append(s.events, &event{tenant: tenant, arrived: arrived})
		}
	}
	if got := s.lateTenants(); got != 2 {
		t.Errorf("%d tenants are late, want 2", got)
	}
}

func TestFunctionReusesWarmInstances(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		f := &function{service: time.Second, coldStart: time.Minute}
		for _, step := range []struct {
			requests int
			want     time.Duration
		}{{2, time.Minute + time.Second}, {2, time.Second}, {3, time.Minute + time.Second}} {
			start := time.Now()
			var wg sync.WaitGroup
			for _, e := range newEvents(step.requests) {
				wg.Go(func() { f.handle(t.Context(), e) })
			}
			wg.Wait()
			if got := time.Since(start); got != step.want {
				t.Errorf("%d requests took %v, want %v", step.requests, got, step.want)
			}
		}
	})
}

func TestRefusedAttemptsAreNotArrivals(t *testing.T) {
	const accepted, limited, down = http.StatusNoContent, http.StatusTooManyRequests, http.StatusBadGateway
	for name, c := range map[string]struct {
		receiver behavior
		want     []int // for requests 400 ms apart
	}{
		"rate limit": {(&rateLimit{perSecond: 1}).handle, []int{accepted, limited, limited, accepted, limited}},
		"outage":     {outage(time.Second/2, time.Second, respondAfter(0)), []int{accepted, accepted, down, down, accepted}},
	} {
		testkit.Bubble(t, func(t *testing.T) {
			for i, e := range newEvents(len(c.want)) {
				status := c.receiver(t.Context(), e)
				if status != c.want[i] {
					t.Errorf("%s: request %d got %d, want %d", name, i, status, c.want[i])
				}
				if arrived := e.arrived != forever; arrived != (status == accepted) {
					t.Errorf("%s: request %d got %d, and arrived is %v", name, i, status, arrived)
				}
				sleep(t.Context(), 400*time.Millisecond)
			}
		})
	}
}
