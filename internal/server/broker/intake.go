package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v5"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/source"
)

const (
	firstRetry     = 100 * time.Millisecond
	maxRetry       = 10 * time.Second
	requestTimeout = 30 * time.Second // to connect, settle or inspect
	inspectEvery   = 5 * time.Second
	// stopGrace is how long a stopping intake may take to store and settle its batches.
	stopGrace = 3 * time.Second
)

// Options configure an intake. All are required.
type Options struct {
	Source   *source.Config
	Open     Open
	Intake   *sources.Intake
	Status   *source.Status
	Logger   *slog.Logger
	MaxBytes int // of a message
}

// Intake consumes one source until it is stopped.
type Intake struct {
	opt    Options
	log    *slog.Logger
	health health
	watch  *refusalWatch
	stop   context.CancelFunc
	done   chan struct{}
}

// Start begins to consume in the background. It does not wait for the broker.
func Start(ctx context.Context, opt Options) *Intake {
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
	log := opt.Logger.With("source", opt.Source.Name)
	in := &Intake{opt: opt, log: log, health: health{status: opt.Status, log: log}, watch: newRefusalWatch(opt.Source), stop: stop, done: make(chan struct{})}
	go in.run(ctx)
	return in
}

// Stop finishes the current batches if it can, and disconnects.
func (in *Intake) Stop(ctx context.Context) error {
	in.stop()
	select {
	case <-in.done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("disconnecting from the broker: %w", context.Cause(ctx))
	}
}

func newBackoff() *backoff.ExponentialBackOff {
	b := backoff.NewExponentialBackOff()
	b.InitialInterval = firstRetry
	b.MaxInterval = maxRetry
	return b
}

func wait(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

func (in *Intake) run(ctx context.Context) {
	defer close(in.done)
	delay := newBackoff()
	for {
		err := in.consume(ctx, delay.Reset)
		if ctx.Err() != nil {
			return
		}
		in.health.report(consuming, err)
		in.opt.Status.SetLag(-1)
		if !wait(ctx, delay.NextBackOff()) {
			return
		}
	}
}

// consume uses one connection until it fails. It calls progress after each batch.
func (in *Intake) consume(ctx context.Context, progress func()) error {
	opening, cancel := context.WithTimeout(ctx, requestTimeout)
	consumer, err := in.opt.Open(opening)
	cancel()
	if err != nil {
		return err
	}
	defer consumer.Close()

	inspection, stopInspecting := context.WithCancel(ctx)
	var inspector sync.WaitGroup
	defer inspector.Wait()
	defer stopInspecting()
	inspector.Go(func() { in.inspect(inspection, consumer) })

	// A batch that is stored should also be settled, or it would be delivered again.
	finishing, abandon := context.WithCancel(context.WithoutCancel(ctx))
	p := &pipeline{in: in, consumer: consumer, store: in.storeFor(consumer), progress: progress}
	defer p.storing.Wait()
	defer abandon()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(stopGrace, abandon) })()

	for ctx.Err() == nil {
		messages, err := consumer.Next(ctx)
		if err != nil {
			return err
		}
		if err := p.run(ctx, finishing, messages); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (in *Intake) inspect(ctx context.Context, consumer Consumer) {
	for {
		request, cancel := context.WithTimeout(ctx, requestTimeout)
		report, err := consumer.Inspect(request)
		cancel()
		if ctx.Err() != nil {
			return
		}
		in.health.report(inspecting, err)
		if err != nil {
			in.opt.Status.SetLag(-1)
		} else {
			in.opt.Status.SetBacklog(report.Lag, storage.OutboxTableRows{LagMillis: report.LagAge.Milliseconds(), Refused: report.RefusedRows})
			in.health.warn(report.Warning)
			in.health.report(watching, report.Failure)
		}
		if !wait(ctx, inspectEvery) {
			return
		}
	}
}

// settle records and acknowledges a batch whose events are stored.
func (in *Intake) settle(ctx context.Context, consumer Consumer, batch []Message) error {
	keeper, keepsRefusals := consumer.(RefusalKeeper)
	if !keepsRefusals {
		if d, ok := consumer.(DeadLetterer); ok && len(batch) > 0 {
			d.DeadLetter(ctx, batch)
		}
		if err := in.recordRefusals(ctx, batch); err != nil {
			return err
		}
		return in.acknowledge(ctx, consumer, batch)
	}
	if err := in.acknowledge(ctx, consumer, batch); err != nil {
		return err
	}
	in.countKept(batch, keeper.Paused())
	return nil
}

// countKept reports the refusals of a RefusalKeeper. While it is paused, they are read again and again.
func (in *Intake) countKept(batch []Message, paused error) {
	in.health.report(decoding, paused)
	if paused != nil {
		return
	}
	var counts source.Counts
	for i := range batch {
		if batch[i].Refusal != nil {
			counts.Refused++
		}
	}
	in.opt.Status.Count(counts)
	in.health.logRefusals(batch)
}

func (in *Intake) acknowledge(ctx context.Context, consumer Consumer, batch []Message) error {
	if len(batch) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return consumer.Settle(ctx, batch, in.watch.keep())
}

// recordRefusals waits while the list has no room, which stops the source. It also needs the
// empty batches, which end an idle source's run of refusals.
func (in *Intake) recordRefusals(ctx context.Context, batch []Message) error {
	in.watch.observe(batch, time.Now())
	var unlisted []source.Refusal
	for i := range batch {
		if m := &batch[i]; m.Refusal != nil {
			unlisted = append(unlisted, m.refusal())
		}
	}
	if len(unlisted) > 0 {
		err := in.untilStored(ctx, func() (err error) {
			unlisted, err = in.opt.Status.RefuseUntilFull(ctx, unlisted)
			return err
		})
		if err != nil {
			return err
		}
	}
	in.health.logRefusals(batch)
	in.health.report(decoding, in.watch.failure())
	return nil
}

// untilStored repeats a write until it succeeds. The intake reads at most one batch ahead meanwhile.
func (in *Intake) untilStored(ctx context.Context, write func() error) error {
	for delay := newBackoff(); ; {
		err := write()
		if ctx.Err() != nil {
			return errors.Join(err, ctx.Err())
		}
		in.health.report(storing, err)
		if err == nil {
			return nil
		}
		if !wait(ctx, delay.NextBackOff()) {
			return ctx.Err()
		}
	}
}
