package traffic

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/surehook/surehook"
)

// The healthy tenant's targets while another tenant abuses the API.
const (
	abuseP99Millis  = 500
	abuseListMillis = 1000
	abuseMegabytes  = 400

	listEvery = 100 * time.Millisecond

	// abuserPatience is how long a phase waits for its last responses. It exceeds the wait for
	// an expensive turn, and keeps a queue of uploads from outweighing all other phases.
	abuserPatience = 5 * time.Second
)

var abuseScenario = scenario{name: "abuse", run: abuse, defaults: Params{Rate: 50, Count: 100, Workers: 64, Duration: time.Second}}

// abuse has one tenant call every route that it can reach, one after another and then all
// at once, while a healthy tenant publishes and lists its endpoints.
func abuse(ctx context.Context, t *trial) error {
	only, err := regexp.Compile(t.env.Routes)
	if err != nil {
		return fmt.Errorf("--routes: %w", err)
	}
	// Some routes ask GitHub or AWS about the server's own login. A benchmark must not.
	t.settings = []string{"SUREHOOK_GH_COMMAND=off", "AWS_EC2_METADATA_DISABLED=true", "AWS_ENDPOINT_URL=http://127.0.0.1:1",
		"AWS_ACCESS_KEY_ID=none", "AWS_SECRET_ACCESS_KEY=none"}
	return t.deploy(ctx, func(ctx context.Context, r *rig) {
		a := newAbuser(ctx, r)
		calls := slices.DeleteFunc(a.calls(ctx), func(c call) bool { return !only.MatchString(c.String()) })
		if ctx.Err() != nil {
			return
		}
		if len(calls) == 0 {
			r.fail(fmt.Errorf("--routes %q matches no call; a call is a method, a route and its arguments, as in 'GET /v1/events limit=1000'", only))
			return
		}
		healthy := startHealthy(ctx, a)
		phases := a.attack(ctx, calls)
		healthy.stop(ctx)
		recordAbuse(r, healthy, phases)
	})
}

// phase is the time in which the abuser repeats one call, or all of them.
type phase struct {
	name      string
	from, to  time.Time
	rejected  bool // the first call was invalid, so the phase measured only its refusal
	statuses  map[int]int
	megabytes float64 // the node's peak so far
}

// attack runs a phase for each call that the abuser is allowed to make.
func (a *abuser) attack(ctx context.Context, calls []call) (phases []phase) {
	var reads []call
	for _, c := range calls {
		if c.method != http.MethodGet {
			a.renew(ctx)
		}
		status := a.prepare(c).send(ctx)
		if slices.Contains([]int{http.StatusUnauthorized, http.StatusForbidden, http.StatusNotImplemented}, status) {
			continue
		}
		p := a.flood(ctx, c.String(), c)
		p.rejected = status >= http.StatusBadRequest && status != http.StatusTooManyRequests
		p.statuses[status]++
		phases = append(phases, p)
		if c.method == http.MethodGet {
			reads = append(reads, c)
		}
	}
	if len(reads) > 0 {
		phases = append(phases, a.flood(ctx, "all reads at once", reads...))
	}
	return phases
}

// flood repeats calls from every connection for the scenario's duration, and waits for the
// last responses. It ignores Retry-After.
func (a *abuser) flood(ctx context.Context, name string, calls ...call) phase {
	requests := make([]request, len(calls))
	for i, c := range calls {
		requests[i] = a.prepare(c)
	}
	p := phase{name: name, from: time.Now(), statuses: map[int]int{}}
	ctx, cancel := context.WithTimeout(ctx, a.Params.Duration+abuserPatience)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	for worker := range a.Params.Workers {
		wg.Go(func() {
			for i := worker; time.Since(p.from) < a.Params.Duration && ctx.Err() == nil; i += a.Params.Workers + 1 {
				status := requests[i%len(requests)].send(ctx)
				mu.Lock()
				p.statuses[status]++
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	p.to = time.Now()
	p.megabytes = a.peakMegabytes()
	return p
}

// healthy is the tenant that is measured. Read its results after stop.
type healthy struct {
	done chan struct{}
	work sync.WaitGroup

	events     *stream
	lists      []timedList
	listErrors int
}

type timedList struct {
	start  time.Time
	millis float64
}

func startHealthy(ctx context.Context, a *abuser) *healthy {
	a.subscribe(ctx, healthyTenant, a.listen(respondAfter(0)))
	key := a.newKey(ctx, healthyTenant, surehook.PermRead, surehook.PermEventsWrite)
	list := request{client: new(http.Client), method: http.MethodGet, url: a.origin + "/v1/webhooks", header: bearer(key)}
	h := &healthy{done: make(chan struct{})}
	h.work.Go(func() {
		h.events = a.publish(ctx, load{tenant: only(healthyTenant), key: key, rate: a.Params.Rate, duration: time.Hour, stop: h.done})
	})
	h.work.Go(func() {
		for {
			start := time.Now()
			if list.send(ctx) != http.StatusOK {
				h.listErrors++
			}
			h.lists = append(h.lists, timedList{start, millis(time.Since(start))})
			select {
			case <-h.done:
				return
			case <-time.After(listEvery):
			}
		}
	})
	return h
}

func (h *healthy) stop(ctx context.Context) {
	close(h.done)
	h.work.Wait()
	h.events.drain(ctx, drainTimeout)
}

// slowestList returns the milliseconds of the slowest list that started in [from, to).
func (h *healthy) slowestList(from, to time.Time) (slowest float64) {
	for _, l := range h.lists {
		if !l.start.Before(from) && l.start.Before(to) {
			slowest = max(slowest, l.millis)
		}
	}
	return slowest
}

// slowestEvents returns the longest times in milliseconds until the response and until the
// arrival, among the events that were published in [from, to).
func (h *healthy) slowestEvents(from, to time.Time) (accepted, arrived float64) {
	h.events.mu.Lock()
	defer h.events.mu.Unlock()
	for _, e := range h.events.events {
		if published := h.events.start.Add(e.published); !published.Before(from) && published.Before(to) {
			accepted = max(accepted, millis(e.accepted-e.published))
			arrived = max(arrived, millis(e.arrived)-millis(e.published))
		}
	}
	return accepted, arrived
}

// recordAbuse records the figures of the whole run, and prints the slowest times of each phase.
func recordAbuse(r *rig, h *healthy, phases []phase) {
	var rejected, limited, failed int
	fmt.Fprintln(r.env.progress, "publish ms  arrival ms  list ms  peak MB  seconds  call, and its responses as count×status (0 is no response)")
	for _, p := range phases {
		accepted, arrived := h.slowestEvents(p.from, p.to)
		fmt.Fprintf(r.env.progress, "%10.0f %11.0f %8.0f %8.0f %8.1f  %s\n", accepted, arrived, h.slowestList(p.from, p.to), p.megabytes, p.to.Sub(p.from).Seconds(), p)
		if p.rejected {
			rejected++
		}
		limited += p.statuses[http.StatusTooManyRequests]
		failed += p.statuses[http.StatusInternalServerError]
	}
	r.record("p50_ms", h.events.percentile(50), noTarget)
	r.record("p99_ms", h.events.percentile(99), atMost(abuseP99Millis))
	r.record("slowest_ms", h.events.percentile(100), noTarget)
	r.record("missing", float64(h.events.missing()), atMost(0))
	r.record("slowest_list_ms", h.slowestList(time.Time{}, time.Now()), atMost(abuseListMillis))
	r.record("list_errors", float64(h.listErrors), atMost(0))
	r.record("peak_rss_mb", r.peakMegabytes(), atMost(abuseMegabytes))
	r.record("phases", float64(len(phases)), noTarget)
	r.record("invalid_calls", float64(rejected), atMost(0))
	r.record("abuser_429", float64(limited), noTarget)
	r.record("abuser_500", float64(failed), atMost(0))
}

func (p phase) String() string {
	parts := []string{p.name}
	for _, status := range slices.Sorted(maps.Keys(p.statuses)) {
		parts = append(parts, fmt.Sprintf("%d×%d", p.statuses[status], status))
	}
	if p.rejected {
		parts = append(parts, "INVALID")
	}
	return strings.Join(parts, "  ")
}
