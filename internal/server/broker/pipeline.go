package broker

import (
	"context"
	"sync"
)

// pipeline stores the batches of one connection, and settles them in order. Only the
// goroutine that calls run uses the consumer.
type pipeline struct {
	in       *Intake
	consumer Consumer
	store    storeFunc
	progress func() // called after each batch
	storing  sync.WaitGroup
}

// startedBatch is a batch that is being stored in the background.
type startedBatch struct {
	messages []Message
	stored   context.Context // done when storing has ended
	err      error           // valid from then on
}

// run stores and settles a batch, and then the batches that the consumer can read ahead.
// It reads with ctx, and stores and settles with finishing.
func (p *pipeline) run(ctx, finishing context.Context, first []Message) error {
	order := &lanes{byPartition: map[int32]int{}}
	current := p.start(finishing, order, first)
	for {
		ahead, readErr := p.readAhead(ctx, current)
		var next *startedBatch
		if len(ahead) > 0 {
			next = p.start(finishing, order, ahead)
		}
		if err := p.finish(finishing, current); err != nil {
			return err
		}
		if next == nil {
			return readErr
		}
		current = next
	}
}

func (p *pipeline) readAhead(ctx context.Context, current *startedBatch) ([]Message, error) {
	reader, ok := p.consumer.(AheadReader)
	if !ok || len(current.messages) == 0 {
		return nil, nil
	}
	return reader.ReadAhead(ctx, current.stored)
}

func (p *pipeline) start(ctx context.Context, order *lanes, messages []Message) *startedBatch {
	stored, ended := context.WithCancel(context.WithoutCancel(ctx))
	b := &startedBatch{messages: messages, stored: stored}
	writers := order.assign(messages)
	for _, w := range writers {
		w.store = p.store
	}
	p.storing.Go(func() {
		defer ended()
		b.err = p.in.publish(ctx, writers)
	})
	return b
}

func (p *pipeline) finish(ctx context.Context, b *startedBatch) error {
	<-b.stored.Done()
	if b.err != nil {
		return b.err
	}
	if err := p.in.settle(ctx, p.consumer, b.messages); err != nil {
		return err
	}
	p.in.health.report(consuming, nil)
	p.progress()
	return nil
}
