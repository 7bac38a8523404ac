package traffic

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/surehook/surehook/internal/source"
)

const (
	// idleSettling lets PostgreSQL publish the statistics of the last deletes.
	idleSettling = 2 * time.Second
	// idleArrival is the target after an idle period, and so about the longest time between polls.
	idleArrival = 300 * time.Millisecond
)

// tableScenarios returns the scenarios of an outbox table in each kind of database.
func tableScenarios() (list []scenario) {
	for _, kind := range []string{source.Postgres, source.MySQL, source.SQLite} {
		list = append(list,
			scenario{"drain-" + kind, "empty a full table in " + kind + ", compared with POST /v1/events/batch",
				tableBench{kind}.drain, Params{Count: 1_000_000, Workers: 4}},
			scenario{"arrival-" + kind, "time from a commit in " + kind + " to the receiver, under load and after idle periods",
				tableBench{kind}.arrival, Params{Rate: 100, Count: 3, Duration: time.Minute}},
		)
	}
	return list
}

// tableBench measures the outbox source on one kind of database.
type tableBench struct{ kind string }

// drainRuns collects the rounds of one backlog size.
type drainRuns struct {
	rest, table intakeRuns
	ratios      []float64
}

// drain compares emptying a full table with POST /v1/events/batch, at a tenth of the count and at all of it.
func (b tableBench) drain(ctx context.Context, t *trial) error {
	var tenth, full drainRuns
	for range intakeRounds {
		if err := b.drainRound(ctx, *t, max(t.Params.Count/10, 1), &tenth); err != nil {
			return err
		}
	}
	if err := b.drainRound(ctx, *t, t.Params.Count, &full); err != nil {
		return err
	}
	tenth.record(t, "tenth_")
	full.record(t, "")
	t.record("full_to_tenth", full.table.perSecond[0]/percentile(tenth.table.perSecond, 50), atLeast(1))
	return nil
}

// drainRound takes a copy of the trial, because it changes the count and the settings.
func (b tableBench) drainRound(ctx context.Context, t trial, count int, runs *drainRuns) error {
	t.Params.Count = count
	if err := t.deploy(ctx, runs.rest.postBatches); err != nil {
		return err
	}
	err := withAppDatabase(ctx, b.kind, func(a *appDatabase) error {
		if err := a.fill(ctx, count); err != nil {
			return fmt.Errorf("filling the table: %w", err)
		}
		t.settings = []string{"SUREHOOK_OUTBOX=" + a.url}
		return t.deploy(ctx, func(ctx context.Context, r *rig) { runs.table.watchTable(ctx, r, a) })
	})
	if err != nil {
		return err
	}
	round := len(runs.ratios)
	runs.ratios = append(runs.ratios, runs.table.perSecond[round]/runs.rest.perSecond[round])
	return nil
}

// watchTable counts the deleted rows, because a node deletes a row after it has stored the event.
func (runs *intakeRuns) watchTable(ctx context.Context, r *rig, a *appDatabase) {
	r.subscribe(ctx, "idle", r.listen(respondAfter(0))) // gets no event, but a new store takes no row without an endpoint
	deleted := 0
	runs.measure(ctx, r, func() int {
		sleep(ctx, 15*time.Millisecond) // each query takes CPU time from the node
		var err error
		if deleted, err = a.deleted(ctx, deleted, r.Params.Count); err != nil {
			r.fail(fmt.Errorf("counting the deleted rows: %w", err))
		}
		return deleted
	})
}

func (runs *drainRuns) record(t *trial, prefix string) {
	t.record(prefix+"rest_per_s", percentile(runs.rest.perSecond, 50), noTarget)
	t.record(prefix+"rows_per_s", percentile(runs.table.perSecond, 50), noTarget)
	t.record(prefix+"ratio", percentile(runs.ratios, 50), atLeast(0.5))
	t.record(prefix+"rest_cpu_us_per_event", percentile(runs.rest.cpu, 50), noTarget)
	t.record(prefix+"cpu_us_per_row", percentile(runs.table.cpu, 50), noTarget)
	t.record(prefix+"peak_mb", slices.Max(runs.table.megabytes), atMost(250))
}

// arrival measures the time from commit to delivery, at a steady rate and after idle periods.
func (b tableBench) arrival(ctx context.Context, t *trial) error {
	return withAppDatabase(ctx, b.kind, func(a *appDatabase) error {
		t.settings = []string{"SUREHOOK_OUTBOX=" + a.url}
		return t.deploy(ctx, func(ctx context.Context, r *rig) {
			r.table = a
			r.subscribe(ctx, deploymentTenant, r.listen(respondAfter(0)))
			r.afterCommit(ctx, load{count: 1}) // waits for the reader to start
			steady := r.afterCommit(ctx, load{rate: r.Params.Rate, duration: r.Params.Duration / 6})
			r.record("p50_ms", steady.P50, atMost(50))
			r.record("p99_ms", steady.P99, noTarget)
			r.idleTable(ctx)
		})
	})
}

// afterCommit publishes through the table, and returns the time from commit to arrival.
func (r *rig) afterCommit(ctx context.Context, l load) Latency {
	l.tenant = only(deploymentTenant)
	l.table = r.table
	s := r.publish(ctx, l)
	s.drain(ctx, time.Minute)
	if missing := s.missing(); missing > 0 {
		r.fail(fmt.Errorf("%d of %d committed events were not delivered", missing, len(s.events)))
	}
	return s.latency(func(e *event) float64 { return millis(e.arrived) - millis(e.accepted) })
}

// idleTable counts the database's work in idle periods, and ends each with one event.
func (r *rig) idleTable(ctx context.Context) {
	read := func() activity {
		counted, err := r.table.activity(ctx)
		if err != nil {
			r.fail(fmt.Errorf("reading the database's statistics: %w", err))
		}
		return counted
	}
	var latencies, reads []float64
	var writes float64
	for i := range r.Params.Count {
		// Periods of different lengths end at different points between two polls.
		sleep(ctx, idleSettling+time.Duration(i)*idleArrival/time.Duration(r.Params.Count))
		before := read()
		sleep(ctx, r.Params.Duration)
		after := read()
		reads = append(reads, (after.reads-before.reads)/r.Params.Duration.Seconds())
		writes += after.writes - before.writes
		latencies = append(latencies, r.afterCommit(ctx, load{count: 1}).P50)
	}
	r.record("after_idle_p50_ms", percentile(latencies, 50), atMost(millis(idleArrival)))
	r.record("after_idle_max_ms", slices.Max(latencies), noTarget)
	if !math.IsNaN(reads[0]) {
		r.record("idle_reads_per_s", percentile(reads, 50), atMost(4))
	}
	r.record("idle_writes", writes, atMost(0))
}
