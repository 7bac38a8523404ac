package dispatch

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
)

// recordGrace is how long outcomes may still be recorded after a drain has ended.
const recordGrace = 3 * time.Second

var (
	errStopping = surehook.Errorf(surehook.Stopping, "the engine is stopping")
	errStuck    = surehook.Errorf(surehook.Unavailable, "the store did not respond before the shutdown deadline; deliveries in flight will be sent again")
)

// Drain stops new attempts and frees the queued rows. New events can still be handed off, and
// stay in the store. The channel is closed when the attempts in flight have ended. Drain may be
// called more than once, and Stop must follow.
func (d *Dispatcher) Drain() <-chan struct{} {
	d.drain.Do(func() {
		d.draining.Store(true)
		d.halt()
		d.stopIdleWorkers()
		// Work starts only under a lane's lock, so none can start after each lane was locked once.
		d.releaseQueues()
		go func() {
			d.sweep.Wait()
			d.work.Wait()
			close(d.drained)
		}()
	})
	return d.drained
}

func (d *Dispatcher) releaseQueues() {
	for _, l := range d.all() {
		l.mu.Lock()
		l.stopLocked(schedule.Drain{})
		l.mu.Unlock()
	}
}

// Stop drains, cancels the attempts that are still in flight when ctx ends, and records their
// outcomes. If the store does not respond in time, it returns an error, and those deliveries
// will be sent again. It may be called more than once.
func (d *Dispatcher) Stop(ctx context.Context) error {
	d.stop.Do(func() {
		defer d.cancel()
		drained := d.Drain()
		if !d.started.Load() {
			return
		}
		go func() {
			<-drained
			d.releaseQueues() // an event that was being stored at the drain had a place reserved
			d.work.Wait()
			close(d.recorder.stop) // all outcomes are queued by now
		}()
		select {
		case <-d.recorder.stop:
		case <-ctx.Done():
		}
		d.cancel()
		grace := time.AfterFunc(recordGrace, func() { close(d.cut) })
		defer grace.Stop()
		stuck := time.NewTimer(recordGrace + time.Second)
		defer stuck.Stop()
		select {
		case <-d.recorder.done:
		case <-stuck.C:
			d.stopErr = errStuck
		}
	})
	return d.stopErr
}
