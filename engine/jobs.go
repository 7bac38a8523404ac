package engine

import (
	"context"
	"time"

	"github.com/surehook/surehook/engine/internal/clockwatch"
	"github.com/surehook/surehook/engine/internal/membership"
	"github.com/surehook/surehook/engine/internal/progress"
	"github.com/surehook/surehook/engine/internal/retention"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/background"
)

// jobs is the engine's background work, with the handles of the jobs that can be woken.
type jobs struct {
	runner *background.Runner

	config, outbox, sentinels, subscriptions, priority *background.Handle
	checkpoint, events, tenants                        *background.Handle
}

func (j *jobs) wakeOutbox() { j.outbox.Wake() }

func (j *jobs) retryConfig() { j.config.WakeIn(configRetry) }

// wakeSentinels waits a moment, because many sentinels may end together.
func (j *jobs) wakeSentinels() { j.sentinels.WakeIn(250 * time.Millisecond) }

func (j *jobs) wakeSubscriptions() { j.subscriptions.Wake() }

func (j *jobs) wakeTenantRetention() { j.tenants.Wake() }

func (j *jobs) pollPriority() { j.priority.WakeIn(time.Second) }

const (
	configEvery   = 4500 * time.Millisecond // a pause reaches every node within 5 s, even without notifications
	configRetry   = 250 * time.Millisecond
	sentinelEvery = 5 * time.Second
)

// addJobs declares all periodic work. Job names appear in logs and problems.
func (e *Engine) addJobs() {
	j := &e.jobs
	trust := &clockwatch.Trust{Store: e.store, Cluster: e.store.Cluster(), Clock: e.clock, Log: e.log, Changed: func() { j.checkpoint.Wake() }}
	dueTimes := clockwatch.NewDueWatcher(e.store, e.now, e.storeNow, func() { e.storeChanged(storage.Change{Rows: true, Outbox: true}) }, e.log)
	j.runner = background.NewRunner(e.log, trust.Leads)

	add, once := j.runner.Add, background.Once
	add(background.Job{Name: "clock", Every: time.Second, Run: once(trust.Check)})
	add(background.Job{Name: "due times", Every: time.Second, Run: once(dueTimes.Check)})
	add(background.Job{Name: "due times at startup", Every: time.Hour, Limit: retention.Overdue, Run: once(dueTimes.CheckAtStartup)})
	j.config = add(background.Job{Name: "configuration", Every: configEvery, Retry: configRetry, Run: once(e.followStore)})
	if e.store.NodeRegistry() != nil {
		add(background.Job{Name: "node registry", Every: membership.Every, Run: e.refreshRegistry})
	} else {
		add(background.Job{Name: "stored periods", Every: time.Hour, Run: e.refreshRegistry})
	}
	add(background.Job{Name: "stalled deliveries", Every: progress.Every, Run: once(e.stalls.Check)})
	add(background.Job{Name: "credential encryption", Every: time.Hour, Ready: e.sealer.Pending, Run: once(e.sealer.Seal)})
	add(background.Job{Name: "usage counts", Every: 10 * time.Second, Run: once(e.meter.Check)})
	j.outbox = add(background.Job{Name: "outbox", Every: 250 * time.Millisecond, Ready: e.delivers, Run: e.appender.Drain})
	j.priority = add(background.Job{Name: "priority retries", Every: storage.PriorityWindow, Ready: e.delivers, Run: once(e.retrier.poll)})
	add(background.Job{Name: "replays", Every: 30 * time.Second, Ready: e.delivers, Run: once(func(ctx context.Context) error { return e.replays.Resume(ctx, time.Minute) })})

	j.checkpoint = add(background.Job{Name: "clock checkpoint", Every: retention.Every, LeaderOnly: true, Limit: retention.Overdue, Run: once(e.checkpoints.Advance)})
	ready := e.delivers // retention treats the time without a delivering node as downtime
	j.events = add(background.Job{Name: "retention", Every: retention.Every, LeaderOnly: true, Ready: ready, Limit: retention.Overdue, Run: once(e.retention.Events)})
	j.tenants = add(background.Job{Name: "tenant retention", Every: time.Hour, LeaderOnly: true, Ready: ready, Limit: retention.Overdue, Run: once(e.retention.TenantEvents)})
	add(background.Job{Name: "payload retention", Every: retention.Every, LeaderOnly: true, Ready: ready, Limit: retention.Overdue, Run: once(e.retention.Payloads)})
	add(background.Job{Name: "usage retention", Every: time.Hour, LeaderOnly: true, Ready: ready, Limit: retention.Overdue, Run: once(e.retention.Usage)})
	add(background.Job{Name: "audit retention", Every: time.Hour, LeaderOnly: true, Ready: ready, Limit: retention.Overdue, Run: once(e.retention.Audit)})
	add(background.Job{Name: "idempotency keys", Every: time.Hour, LeaderOnly: true, Ready: e.checkpoints.Reliable, Run: e.eraser.expireResponses})
	add(background.Job{Name: "held deliveries", Every: time.Minute, LeaderOnly: true, Ready: e.checkpoints.Reliable, Run: once(e.expireHeld)})

	add(background.Job{Name: "inbox limits", Every: 2 * time.Second, Run: once(e.trimmer.TrimChanged)})
	add(background.Job{Name: "all inbox limits", Every: time.Minute, LeaderOnly: true, Run: once(e.trimmer.TrimAll)})
	add(background.Job{Name: "disabled inboxes", Every: 2 * time.Second, LeaderOnly: true, Run: once(e.trimmer.SweepDisabled)})
	sessionsEvery := min(30*time.Second, max(e.opt.SessionIdle/4, time.Second))
	add(background.Job{Name: "idle sessions", Every: sessionsEvery, LeaderOnly: true, Run: once(e.sessions.timeOut)})
	add(background.Job{Name: "ended sessions", Every: sessionsEvery, LeaderOnly: true, Run: once(e.sessions.emptyEnded)})

	j.sentinels = add(background.Job{Name: "sentinels", Every: sentinelEvery, Run: e.sentinels.endExpired})
	add(background.Job{Name: "ended sentinels", Every: sentinelEvery, LeaderOnly: true, Run: e.sentinels.reap})
	add(background.Job{Name: "sentinel queues", Every: sentinelEvery, LeaderOnly: true, Run: once(e.sentinels.trimQueues)})
	// Every node runs it, because the leader may be an engine without a server.
	j.subscriptions = add(background.Job{Name: "subscription access", Every: 30 * time.Second, Run: once(e.sentinels.subscriptions.checkAccess)})
}

func (e *Engine) delivers() bool { return !e.opt.APIOnly }

// followStore follows the configuration, which is also how each node notices that its store is unreachable.
func (e *Engine) followStore(ctx context.Context) error {
	err := e.config.Follow(ctx)
	if err != nil {
		e.clock.Interrupted()
	}
	return err
}

func (e *Engine) expireHeld(context.Context) error { return e.disp.ExpireHeld() }

// refreshRegistry exchanges settings, faults and progress with the other nodes, and retention periods with the store.
func (e *Engine) refreshRegistry(ctx context.Context) (more bool, err error) {
	more, err = e.member.Refresh(ctx, e.disp.Faults.Held(), e.decisions.Recent())
	e.disp.Faults.SetOtherNodes(e.member.FaultedNodes())
	return more, err
}
