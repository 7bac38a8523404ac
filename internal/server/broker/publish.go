package broker

import (
	"context"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/source"
)

// maxWriters bounds the concurrent writes of a source, and so its database connections.
const maxWriters = 4

// writer stores some of a batch's partitions, in order.
type writer struct {
	messages []*Message // not stored yet
	events   []service.SourceEvent
}

// assign divides the partitions of a batch among writers.
func assign(batch []Message) []*writer {
	var writers []*writer
	byPartition := map[int32]*writer{}
	for i := range batch {
		m := &batch[i]
		if m.Refusal != nil {
			continue
		}
		w := byPartition[m.Partition]
		if w == nil {
			if len(writers) < maxWriters {
				writers = append(writers, &writer{})
			}
			w = writers[len(byPartition)%maxWriters]
			byPartition[m.Partition] = w
		}
		w.messages = append(w.messages, m)
	}
	return writers
}

// publish stores the events of a batch, and marks the messages that are refused.
func (in *Intake) publish(ctx context.Context, batch []Message) error {
	writers := assign(batch)
	var decoding sync.WaitGroup
	for _, w := range writers {
		decoding.Go(func() { in.decodeAll(w) })
	}
	decoding.Wait()
	return in.untilStored(ctx, func() error {
		var writes errgroup.Group
		for _, w := range writers {
			writes.Go(func() error { return in.write(ctx, w) })
		}
		return writes.Wait()
	})
}

// decodeAll keeps the messages that have an event.
func (in *Intake) decodeAll(w *writer) {
	var counts source.Counts
	kept := w.messages[:0]
	w.events = make([]service.SourceEvent, 0, len(w.messages))
	for _, m := range w.messages {
		switch ev, err := decode(in.opt.Source, m, in.opt.MaxBytes); {
		case err != nil:
			m.Refusal = err
		case ev == nil:
			counts.Skipped++
		default:
			w.events = append(w.events, *ev)
			kept = append(kept, m)
		}
	}
	w.messages = kept
	in.opt.Status.Count(counts)
}

// write stores a writer's events. After an error, the writer keeps those that remain.
func (in *Intake) write(ctx context.Context, w *writer) error {
	var counts source.Counts
	results, err := in.opt.Service.PublishFromSource(ctx, in.opt.Source.Tenant, w.events)
	for i, r := range results {
		switch {
		case r.Refusal != nil:
			w.messages[i].Refusal = r.Refusal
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
