package broker

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/surehook/surehook/internal/service/publish"
	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/source"
)

const (
	// maxWriters bounds the concurrent writes of a source, and so its database connections.
	maxWriters = 4
	// writeSize is small enough that some writers decode while others wait for the store.
	// A batch's only writer has no such help, and saves commits instead.
	writeSize = 500
)

// storeFunc stores messages, as sources.Intake.PublishFromSource does.
type storeFunc func(context.Context, []sources.SourceMessage) ([]sources.SourceResult, error)

func (in *Intake) storeFor(consumer Consumer) storeFunc {
	if deferrer, ok := consumer.(Deferrer); ok {
		return deferrer.Bypass().Publish
	}
	return func(ctx context.Context, messages []sources.SourceMessage) ([]sources.SourceResult, error) {
		return in.opt.Intake.PublishFromSource(ctx, in.opt.Source.Tenant, messages)
	}
}

// writer stores some of a batch's partitions, in order.
type writer struct {
	after <-chan struct{} // done of the previous batch's writer for these partitions, if any
	done  chan struct{}   // closed when all its messages are stored
	size  int             // of a write, in messages
	store storeFunc

	undecoded []*Message
	events    []sources.SourceMessage // decoded, but not stored yet
	messages  []*Message              // of events
}

// lanes keeps the order of each partition across batches. A partition stays in one lane,
// and the writers of a lane run one after another.
type lanes struct {
	byPartition map[int32]int
	last        [maxWriters]<-chan struct{} // done of each lane's latest writer
}

// assign divides the partitions of a batch among writers.
func (l *lanes) assign(batch []Message) []*writer {
	var writers []*writer
	var byLane [maxWriters]*writer
	for i := range batch {
		m := &batch[i]
		if m.Refusal != nil {
			continue
		}
		m.readable = true
		lane, ok := l.byPartition[m.Partition]
		if !ok {
			lane = len(l.byPartition) % maxWriters
			l.byPartition[m.Partition] = lane
		}
		w := byLane[lane]
		if w == nil {
			w = &writer{after: l.last[lane], done: make(chan struct{}), size: writeSize}
			l.last[lane] = w.done
			byLane[lane] = w
			writers = append(writers, w)
		}
		w.undecoded = append(w.undecoded, m)
	}
	if len(writers) == 1 {
		writers[0].size = publish.MaxBatch
	}
	return writers
}

// publish stores the events of a batch's writers, and marks the messages that are refused.
func (in *Intake) publish(ctx context.Context, writers []*writer) error {
	return in.untilStored(ctx, func() error {
		var writes errgroup.Group
		for _, w := range writers {
			if w.remaining() > 0 {
				writes.Go(func() error { return in.drain(ctx, w) })
			}
		}
		return writes.Wait()
	})
}

func (w *writer) remaining() int { return len(w.undecoded) + len(w.events) }

// drain stores a writer's messages. After an error, it can be called again for the rest.
func (in *Intake) drain(ctx context.Context, w *writer) error {
	if w.after != nil {
		in.decodeMore(w) // while the previous batch is being stored
		select {
		case <-w.after:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	var err error
	for err == nil && w.remaining() > 0 {
		in.decodeMore(w)
		err = in.write(ctx, w)
	}
	if w.remaining() == 0 {
		close(w.done)
	}
	return err
}

func (in *Intake) decodeMore(w *writer) {
	var counts source.Counts
	n := min(len(w.undecoded), w.size-len(w.events))
	w.events = slices.Grow(w.events, n)
	for _, m := range w.undecoded[:n] {
		switch events, err := decode(in.opt.Source, m, in.opt.MaxBytes); {
		case err != nil:
			m.Refusal = err
		case len(events) == 0:
			m.skipped = true
			counts.Skipped++
		default:
			w.events = append(w.events, events)
			w.messages = append(w.messages, m)
		}
	}
	w.undecoded = w.undecoded[n:]
	in.opt.Status.Count(counts)
}

func (in *Intake) write(ctx context.Context, w *writer) error {
	var counts source.Counts
	results, err := w.store(ctx, w.events)
	for i, r := range results {
		switch {
		case r.Deferral != nil:
			w.messages[i].Deferral = r.Deferral
		case r.Refusal != nil:
			w.messages[i].Refusal = r.Refusal
			w.messages[i].tenant = w.events[i].Tenant()
		case r.Duplicate:
			counts.Duplicate++
		default:
			counts.Accepted++
		}
	}
	w.events = w.events[len(results):]
	w.messages = w.messages[len(results):]
	in.opt.Status.Count(counts)
	return err
}
