package traffic

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook/internal/testkit/pgserver"
)

const (
	databaseDistance = 2 * time.Millisecond
	changesPerSecond = 10
	listsPerSecond   = 10
)

var agedScenario = scenario{name: "aged", run: aged, defaults: Params{Rate: 50, Tenants: 100_000, Duration: 30 * time.Second}}

var agedLists = []string{
	"/v1/events",
	"/v1/events?tenant_id=" + healthyTenant,
	"/v1/events?status=pending&tenant_id=" + healthyTenant,
	"/v1/overview?max_age_ms=10000", // counts every pending delivery, so a dashboard accepts a cached result
	"/v1/dead-letters",
	"/v1/webhooks",
	"/v1/tenants",
}

// agedResult is what one deployment measured.
type agedResult struct {
	healthy      *stream
	start        startup // the mean of the nodes
	retries      retryBurst
	megabytes    float64
	requests     atomic.Int64
	serverErrors atomic.Int64
}

// aged compares a healthy tenant's latency on a large, old store with that on an empty one.
// Endpoint changes, list requests and a backup run beside it on both.
func aged(ctx context.Context, t *trial) error {
	var empty, old agedResult
	for _, run := range []struct {
		result    *agedResult
		endpoints int
	}{{&empty, 0}, {&old, t.Params.Tenants}} {
		t.settings = []string{"SUREHOOK_RETAIN=400d"}
		err := t.deploy(ctx, func(ctx context.Context, r *rig) {
			if err := r.measureAged(ctx, run.endpoints, run.result); err != nil {
				r.fail(err)
			}
		})
		if err != nil {
			return err
		}
	}
	t.record("empty_p50_ms", empty.healthy.percentile(50), noTarget)
	t.record("empty_p99_ms", empty.healthy.percentile(99), noTarget)
	t.record("p50_ms", old.healthy.percentile(50), atMost(2*empty.healthy.percentile(50)))
	t.record("p99_ms", old.healthy.percentile(99), atMost(3*empty.healthy.percentile(99)))
	t.record("missing", float64(empty.healthy.missing()+old.healthy.missing()), atMost(0))
	t.record("server_errors", float64(empty.serverErrors.Load()+old.serverErrors.Load()), atMost(0))
	t.record("other_requests", float64(old.requests.Load()), noTarget)
	t.record("start_s", old.start.elapsed.Seconds(), noTarget)
	t.record("start_cpu_s", old.start.cpuMicros/1e6, noTarget)
	t.record("ready_rss_mb", old.start.megabytes, noTarget)
	t.record("retries_before_ready", float64(old.retries.first.requests), noTarget)
	t.record("first_retries_s", old.retries.seconds(), noTarget)
	t.record("first_retries_requests", old.retries.requests(), noTarget)
	t.record("first_retries_cpu_s", old.retries.cpuSeconds(), noTarget)
	t.record("peak_rss_mb", old.megabytes, noTarget)
	return nil
}

func (r *rig) measureAged(ctx context.Context, endpoints int, result *agedResult) error {
	var probes atomic.Int64
	origin := r.listen(respondAfter(0))
	deadOrigin := r.serve(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		probes.Add(1)
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	r.subscribe(ctx, healthyTenant, origin)
	if err := r.age(ctx, endpoints, deadOrigin); err != nil {
		return fmt.Errorf("building the store: %w", err)
	}
	if r.Store != storeSQLite {
		proxy, err := distantDatabase(ctx, r.env.postgres.DSN("traffic"), databaseDistance)
		if err != nil {
			return err
		}
		r.settings = append(r.settings, "SUREHOOK_DATABASE="+proxy.dsn)
	}
	if err := r.startNodes(ctx); err != nil {
		return err
	}
	result.start = r.meanStartup()
	retries, err := r.awaitRetries(ctx, &probes)
	if err != nil {
		return err
	}
	result.retries = retries

	var others sync.WaitGroup
	others.Go(func() { r.backUp(ctx) })
	others.Go(func() {
		r.repeat(ctx, changesPerSecond, func(i int) {
			r.call(ctx, result, i, http.MethodPost, "/v1/webhooks", fmt.Sprintf(`{"tenant_id":"new-%d","url":%q}`, i, origin))
		})
	})
	others.Go(func() {
		r.repeat(ctx, listsPerSecond, func(i int) { r.call(ctx, result, i, http.MethodGet, agedLists[i%len(agedLists)], "") })
	})
	result.healthy = r.publish(ctx, load{tenant: only(healthyTenant), rate: r.Params.Rate, duration: r.Params.Duration})
	others.Wait()
	result.healthy.drain(ctx, pastTimeout)
	result.megabytes = r.peakMegabytes()
	return nil
}

func (r *rig) meanStartup() (mean startup) {
	count := len(r.nodes)
	for _, n := range r.nodes {
		mean.elapsed += n.startup.elapsed / time.Duration(count)
		mean.cpuMicros += n.startup.cpuMicros / float64(count)
		mean.megabytes += n.startup.megabytes / float64(count)
	}
	return mean
}

// repeat starts calls at a fixed rate for the scenario's duration, and waits for them.
func (r *rig) repeat(ctx context.Context, perSecond int, call func(i int)) {
	var calls sync.WaitGroup
	defer calls.Wait()
	for i := range int(r.Params.Duration.Seconds() * float64(perSecond)) {
		if !sleep(ctx, time.Second/time.Duration(perSecond)) {
			return
		}
		calls.Go(func() { call(i) })
	}
}

// call sends the i-th request of a series. It counts a 5xx, and fails the run for a 4xx.
func (r *rig) call(ctx context.Context, result *agedResult, i int, method, path, body string) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+r.nodes[i%len(r.nodes)].addr+path, strings.NewReader(body))
	if err != nil {
		r.fail(err)
		return
	}
	req.Header.Set("Authorization", "Bearer "+r.adminKey)
	req.Header.Set("Content-Type", "application/json")
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		r.fail(err)
		return
	}
	defer res.Body.Close()
	detail, _ := io.ReadAll(res.Body) // only adds detail to an error
	result.requests.Add(1)
	switch {
	case res.StatusCode >= http.StatusInternalServerError:
		result.serverErrors.Add(1)
	case res.StatusCode >= http.StatusBadRequest:
		r.fail(fmt.Errorf("%s %s: %s: %s", method, path, res.Status, detail))
	}
}

// backUp runs the backup command that the manual recommends for the store.
func (r *rig) backUp(ctx context.Context) {
	file := filepath.Join(r.dir, "backup")
	command := []string{r.binary, "backup", "--data", r.dataDir(0), file}
	if r.Store != storeSQLite {
		programs, err := pgserver.Find()
		if err != nil {
			r.fail(err)
			return
		}
		command = []string{filepath.Join(programs, "pg_dump"), "--schema=surehook", "--format=custom", "--compress=0", "--file=" + file, r.env.postgres.DSN("traffic")}
	}
	if output, err := exec.CommandContext(ctx, command[0], command[1:]...).CombinedOutput(); err != nil {
		r.fail(fmt.Errorf("backing up: %w: %s", err, output))
	}
}
