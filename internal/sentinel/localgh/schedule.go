package localgh

import (
	"bytes"
	"context"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

// loop starts each due poll as soon as one of the node's slots is free.
func (p *Provider) loop(ctx context.Context) {
	slots := make(chan struct{}, atOnce)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for ctx.Err() == nil {
		timer.Reset(p.startDue(ctx, slots))
		select {
		case <-ctx.Done():
		case <-timer.C:
		case <-p.wake:
		}
	}
}

// startDue fills the free slots, and returns the delay until its next call. A poll that
// ends wakes the loop sooner.
func (p *Provider) startDue(ctx context.Context, slots chan struct{}) time.Duration {
	free := cap(slots) - len(slots)
	if free == 0 {
		return idle
	}
	p.claiming.Lock()
	defer p.claiming.Unlock()
	polls, next, err := p.opt.Polls.ClaimPolls(ctx, Slug, nil, hold, free)
	if err != nil {
		if ctx.Err() == nil {
			p.log.Error("cannot load local-gh watches", "error", err)
		}
		return idle
	}
	for _, poll := range polls {
		if !p.begin(poll.Subject) {
			p.reclaimed[poll.Subject] = poll
			continue
		}
		slots <- struct{}{}
		p.done.Go(func() {
			p.run(ctx, poll)
			<-slots
			p.poke()
		})
	}
	if next < 0 {
		return idle
	}
	return max(min(next, idle), 100*time.Millisecond)
}

func (p *Provider) run(ctx context.Context, poll *storage.Poll) {
	defer p.end(ctx, poll.Subject)
	_, err := p.look(ctx, poll)
	if err != nil && ctx.Err() == nil {
		p.log.Warn("local-gh poll failed", "subject", poll.Subject, "failures", poll.Failures, "error", err)
	}
}

// save stores the result of a poll that began with the state from. If the poll outlasted its
// claim, the loop has claimed it again, and the store accepts only that claim. The poll takes
// it over unless another node has advanced the state; otherwise it would start over forever.
func (p *Provider) save(ctx context.Context, poll *storage.Poll, from []byte, wait time.Duration) (bool, error) {
	p.claiming.Lock()
	defer p.claiming.Unlock()
	if again := p.reclaimed[poll.Subject]; again != nil && bytes.Equal(again.State, from) {
		poll.Due = latest(poll.Due, again.Due)
		delete(p.reclaimed, poll.Subject)
	}
	return p.opt.Polls.SavePoll(ctx, poll, wait)
}

// begin records that this node is polling a subject. It reports false if it already is.
func (p *Provider) begin(subject string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.looking[subject] != nil {
		return false
	}
	p.looking[subject] = make(chan struct{})
	return true
}

// end undoes begin, and releases a claim that the loop took meanwhile and save did not use.
func (p *Provider) end(ctx context.Context, subject string) {
	p.claiming.Lock()
	defer p.claiming.Unlock()
	if unused := p.reclaimed[subject]; unused != nil {
		delete(p.reclaimed, subject)
		_, _ = p.opt.Polls.SavePoll(ctx, unused, 0) // after a failure, the claim expires
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	close(p.looking[subject])
	delete(p.looking, subject)
}

func (p *Provider) poke() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}
