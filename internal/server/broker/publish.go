package broker

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/source"
)

const (
	// maxWriters bounds the concurrent writes of a source, and so its database connections.
	maxWriters = 4
	// writeSize is small enough that some writers decode while others wait for the store.
	writeSize = 500
)

// writer stores some of a batch's partitions, in order.
type writer struct {
	undecoded []*Message
	events    []service.SourceMessage // decoded, but not stored yet
	messages  []*Message              // of events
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
		m.readable = true
		w := byPartition[m.Partition]
		if w == nil {
			if len(writers) < maxWriters {
				writers = append(writers, &writer{})
			}
			w = writers[len(byPartition)%maxWriters]
			byPartition[m.Partition] = w
		}
		w.undecoded = append(w.undecoded, m)
	}
	return writers
}

// publish stores the events of a batch, and marks the messages that are refused.
func (in *Intake) publish(ctx context.Context, batch []Message) error {
	writers := assign(batch)
	return in.untilStored(ctx, func() error {
		var writes errgroup.Group
		for _, w := range writers {
			writes.Go(func() error { return in.drain(ctx, w) })
		}
		return writes.Wait()
	})
}

// drain stores a writer's messages. After an error, it can be called again for the rest.
func (in *Intake) drain(ctx context.Context, w *writer) error {
	for len(w.undecoded)+len(w.events) > 0 {
		in.decodeMore(w)
		if err := in.write(ctx, w); err != nil {
			return err
		}
	}
	return nil
}

func (in *Intake) decodeMore(w *writer) {
	var counts source.Counts
	n := min(len(w.undecoded), writeSize-len(w.events))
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
	results, err := in.opt.Service.PublishFromSource(ctx, in.opt.Source.Tenant, w.events)
	for i, r := range results {
		switch {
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
