package traffic

import (
	"context"
	"fmt"
	"time"

	"github.com/surehook/surehook/client"
)

// backlogBatchBytes ends a batch well below the server's limit for a request.
const backlogBatchBytes = 1 << 20

// FillBacklog pauses the endpoints, and publishes the workload's backlog in batches.
func (d *Deployment) FillBacklog(ctx context.Context) error {
	d.backlog = newStream(load{tenant: d.config.Workload.tenantsInTurn(), count: d.config.Workload.Backlog, workload: d.config.Workload})
	return d.run(ctx, func(ctx context.Context) {
		d.setPaused(ctx, true)
		next := d.rig.unpaced(d.backlog)
		for batch := nextBatch(next); len(batch) > 0; batch = nextBatch(next) {
			if _, err := d.admin.PublishAll(ctx, batch); err != nil {
				d.rig.fail(fmt.Errorf("publish the backlog: %w", err))
				return
			}
		}
	})
}

func nextBatch(next func() *event) (batch []client.Event) {
	for size := 0; size < backlogBatchBytes && len(batch) < batchEvents; {
		e := next()
		if e == nil {
			break
		}
		w := e.stream.workload
		data := appendData(nil, e)
		batch = append(batch, client.Event{ID: w.id(e), Type: eventType, TenantID: e.tenant, Owner: w.owner(e), Data: data})
		size += len(data)
	}
	return batch
}

// StartBacklog lets the first events arrive, pauses the endpoints again, and returns how long
// those events took. An ordered endpoint may begin with a pass over its whole backlog.
func (d *Deployment) StartBacklog(ctx context.Context) (took time.Duration, err error) {
	const events = 20
	const timeout = 10 * time.Minute
	err = d.run(ctx, func(ctx context.Context) {
		start := time.Now()
		d.setPaused(ctx, false)
		started := poll(ctx, timeout, func() bool {
			d.checkRunning()
			return d.Waiting() <= max(d.backlog.count-events, 0)
		})
		if !started {
			d.rig.fail(fmt.Errorf("fewer than %d events of the backlog arrived in %v", events, timeout))
		}
		took = time.Since(start)
		d.setPaused(ctx, true)
	})
	return took, err
}

// ResumeBacklog resumes the endpoints.
func (d *Deployment) ResumeBacklog(ctx context.Context) error {
	return d.run(ctx, func(ctx context.Context) { d.setPaused(ctx, false) })
}

// WatchBacklog lets the backlog drain for the duration, or until done returns true.
func (d *Deployment) WatchBacklog(ctx context.Context, duration time.Duration, done func() bool) error {
	return d.run(ctx, func(ctx context.Context) {
		poll(ctx, duration, done)
		d.checkRunning()
	})
}

// Waiting returns the number of the backlog's events that have not arrived.
func (d *Deployment) Waiting() int { return d.backlog.missing() }

func (d *Deployment) setPaused(ctx context.Context, paused bool) {
	for _, id := range d.endpoints {
		if _, err := d.admin.UpdateWebhook(ctx, id, client.WebhookPatch{Paused: &paused}); err != nil {
			d.rig.fail(fmt.Errorf("pause or resume the endpoint: %w", err))
		}
	}
}
