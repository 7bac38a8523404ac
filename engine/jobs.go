package engine

import (
	"context"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/retention"
	"github.com/surehook/surehook/internal/core/background"
	"github.com/surehook/surehook/internal/core/clock"
	"github.com/surehook/surehook/internal/core/endpointstate"
	"github.com/surehook/surehook/internal/core/storage"
)

// statusHolder lets Engine embed background.Holder without exporting a field.
type statusHolder = background.Holder

// jobs is the engine's background work, with the handles of the jobs that can be woken.
type jobs struct {
	runner      *background.Runner
	checkpoints *retention.Checkpoints

	config, outbox, sentinels           *background.Handle
	checkpoint, events, tenants, usages *background.Handle

	// The clock's state at the last call of watchClock, which alone uses it.
	doubted bool
	steps   int64
}

func (j *jobs) wakeOutbox() { j.outbox.Wake() }

func (j *jobs) retryConfig() { j.config.WakeIn(configRetry) }

// wakeSentinels waits a moment, because many sentinels may end together.
func (j *jobs) wakeSentinels() { j.sentinels.WakeIn(250 * time.Millisecond) }

func (j *jobs) wakeTenantRetention() { j.tenants.Wake() }

const configRetry = 250 * time.Millisecond

func (e *Engine) wireRetention() {
	j := &e.jobs
	j.checkpoints = retention.NewCheckpoints(retention.CheckpointOptions{Store: e.store, Timestamps: e.caps.Timestamps, Clock: e.clock, Delivers: !e.opt.APIOnly})
	e.retention = retention.New(retention.Options{Store: e.store, Tenants: e.caps.Config, Usage: e.caps.Usage, Retain: e.opt.Retain,
		Clock: e.clock, Checkpoints: j.checkpoints, Logger: e.log, Endpoint: e.sendingEndpoint, Wake: e.wake,
		DiskFull: func() bool { return storage.IsDiskFull(e.StoreFailure()) }})
}

// addJobs declares all periodic work. Job names appear in logs and problems.
func (e *Engine) addJobs() {
	j := &e.jobs
	j.runner = background.NewRunner(e.log, e.leads)
	e.statusHolder = background.Hold(background.Status{Runner: j.runner, Clock: e.clock, Expired: e.retention.TotalExpired})

	add, once := j.runner.Add, background.Once
	add(background.Job{Name: "clock", Every: time.Second, Run: once(e.watchClock)})
	add(background.Job{Name: "due times", Every: dueCheckEvery, Run: once(e.newDueWatcher().check)})
	j.config = add(background.Job{Name: "configuration", Every: 5 * time.Second, Retry: configRetry, Run: once(e.followStore)})
	j.outbox = add(background.Job{Name: "outbox", Every: 250 * time.Millisecond, Ready: e.delivers, Run: e.appender.Drain})
	add(background.Job{Name: "replays", Every: 30 * time.Second, Ready: e.delivers, Run: once(func(ctx context.Context) error { return e.replays.Resume(ctx, time.Minute) })})

	j.checkpoint = add(background.Job{Name: "clock checkpoint", Every: retention.Every, LeaderOnly: true, Run: once(e.advanceCheckpoint)})
	ready := e.retention.Ready
	j.events = add(background.Job{Name: "retention", Every: retention.Every, LeaderOnly: true, Ready: ready, Run: once(e.retention.Events)})
	j.tenants = add(background.Job{Name: "tenant retention", Every: time.Hour, LeaderOnly: true, Ready: ready, Run: once(e.retention.TenantEvents)})
	j.usages = add(background.Job{Name: "usage retention", Every: time.Hour, LeaderOnly: true, Ready: ready, Run: once(e.retention.Usage)})
	add(background.Job{Name: "held deliveries", Every: time.Minute, LeaderOnly: true, Ready: ready, Run: once(e.expireHeld)})

	add(background.Job{Name: "inbox limits", Every: 2 * time.Second, Run: once(e.trimmer.TrimChanged)})
	add(background.Job{Name: "all inbox limits", Every: time.Minute, LeaderOnly: true, Run: once(e.trimmer.TrimAll)})
	add(background.Job{Name: "disabled inboxes", Every: 2 * time.Second, LeaderOnly: true, Run: once(e.trimmer.SweepDisabled)})
	sessionsEvery := min(30*time.Second, max(e.opt.SessionIdle/4, time.Second))
	add(background.Job{Name: "idle sessions", Every: sessionsEvery, LeaderOnly: true, Run: once(e.sessions.timeOut)})
	add(background.Job{Name: "ended sessions", Every: sessionsEvery, LeaderOnly: true, Run: once(e.sessions.emptyEnded)})

	j.sentinels = add(background.Job{Name: "sentinels", Every: sentinelEvery, Run: e.endSentinels})
	add(background.Job{Name: "ended sentinels", Every: sentinelEvery, LeaderOnly: true, Run: e.reapSentinels})
	add(background.Job{Name: "sentinel queues", Every: sentinelEvery, LeaderOnly: true, Run: once(e.trimSentinels)})
}

// leads reports whether this node runs the jobs that only one node runs. The leader is the
// oldest delivering node that trusts its clock, or else the oldest. If no node delivers, all lead.
func (e *Engine) leads() bool {
	lease := e.store.Lease()
	if len(lease.Nodes) == 0 {
		return true
	}
	var abstaining []int64
	if e.caps.Cluster != nil {
		abstaining = e.caps.Cluster.Abstaining()
	}
	first := slices.IndexFunc(lease.Nodes, func(epoch int64) bool { return !slices.Contains(abstaining, epoch) })
	return lease.Nodes[max(first, 0)] == lease.Epoch
}

func (e *Engine) delivers() bool { return !e.opt.APIOnly }

// watchClock acts on the clock's state. While it is in doubt, another node may lead.
func (e *Engine) watchClock(context.Context) error {
	r := e.clock.Read()
	if e.caps.Cluster != nil {
		e.caps.Cluster.Abstain(!r.Trusted())
	}
	if r.Steps != e.jobs.steps {
		e.jobs.steps = r.Steps
		e.jobs.checkpoint.Wake()
	}
	if r.Trusted() == e.jobs.doubted {
		e.clockChanged(r)
	}
	return nil
}

func (e *Engine) clockChanged(r clock.Reading) {
	e.jobs.doubted = !r.Trusted()
	e.jobs.checkpoint.Wake()
	if r.Trusted() {
		e.log.Info("the clock is trusted again; deleting and disabling for age resume")
	} else {
		e.log.Warn("the clock is not trusted; this node holds back deleting and disabling for age", "reason", r.Doubt)
	}
}

// advanceCheckpoint starts retention as soon as the checkpoint allows it.
func (e *Engine) advanceCheckpoint(ctx context.Context) error {
	wasReady := e.retention.Ready()
	err := e.jobs.checkpoints.Advance(ctx)
	if !wasReady && e.retention.Ready() {
		e.jobs.events.Wake()
		e.jobs.tenants.Wake()
		e.jobs.usages.Wake()
	}
	return err
}

// followStore is follow, which is also how each node notices that its store is unreachable.
func (e *Engine) followStore(ctx context.Context) error {
	err := e.config.Follow(ctx)
	if err != nil {
		e.clock.Interrupted()
	}
	return err
}

func (e *Engine) expireHeld(context.Context) error { return e.disp.ExpireHeld() }

// sendingEndpoint implements retention.Options.Endpoint.
func (e *Engine) sendingEndpoint(key int64) (ep *surehook.Endpoint, sends bool) {
	ep = e.index.Endpoint(key)
	if ep == nil {
		return nil, false
	}
	// The hold of a replay ends by itself, so the backlog behind it still gets its attempts.
	state := endpointstate.OfSuspended(ep, e.suspensions.Held(ep))
	return ep, state.Queues && (state.Sends() || state.Reason() == endpointstate.Recovering)
}

// retentionSet applies a tenant's own retention period soon after it was saved.
func (e *Engine) retentionSet(t *surehook.Tenant) {
	if t.EventsDays > 0 {
		e.jobs.tenants.Wake()
	}
}
