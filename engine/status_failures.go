package engine

import (
	"context"
	"errors"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

const (
	claiming = "claiming deliveries"

	lastingFailures = 2 // after which failures are reported
	maxFailing      = 1000
	maxCauseBytes   = 300
)

// writeTarget is the smallest unit whose writes can fail while others succeed: a tenant's
// events, an endpoint's claims, or a delivery's outcome.
type writeTarget struct {
	write  string
	tenant string
	key    int64
}

type targetFailure struct {
	err   error
	count int
	last  time.Time
}

// partialFailures tracks failed writes by their target, so that the successes of other targets
// do not hide them. A failure ends with a success of its own target, or after failureLife.
type partialFailures struct {
	active  atomic.Bool // spares successful writes the lock
	mu      sync.Mutex
	targets map[writeTarget]targetFailure
}

// concerns reports whether the result of a write must be passed to note.
func (p *partialFailures) concerns(err error) bool { return err != nil || p.active.Load() }

func (p *partialFailures) note(target writeTarget, err error, now time.Time) {
	if err != nil && !isStoreFault(target, err) {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	switch earlier, known := p.targets[target]; {
	case err == nil:
		delete(p.targets, target)
	case known || len(p.targets) < maxFailing:
		if p.targets == nil {
			p.targets = map[writeTarget]targetFailure{}
		}
		if now.Sub(earlier.last) > failureLife {
			earlier.count = 0
		}
		p.targets[target] = targetFailure{err: err, count: earlier.count + 1, last: now}
	}
	p.active.Store(len(p.targets) > 0)
}

// isStoreFault excludes the errors that a caller causes. It also excludes an outage, which lastWrite
// reports, except for a claim: that is repeated, so its failure ends as soon as the outage does.
func isStoreFault(target writeTarget, err error) bool {
	if errors.Is(err, storage.ErrConfigChanged) || errors.Is(err, context.Canceled) {
		return false
	}
	code := surehook.CodeOf(err)
	if target.write == claiming {
		return code != surehook.Stopping
	}
	return code == surehook.Internal
}

// failure returns the latest failure, if there have been several recently.
func (p *partialFailures) failure(now time.Time) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.targets, func(_ writeTarget, f targetFailure) bool { return now.Sub(f.last) > failureLife })
	p.active.Store(len(p.targets) > 0)
	var latest targetFailure
	var write string
	total := 0
	for target, f := range p.targets {
		total += f.count
		if !f.last.Before(latest.last) {
			latest = f
			write = target.write
		}
	}
	if total < lastingFailures {
		return nil
	}
	return surehook.Errorf(surehook.CodeOf(latest.err), "%s keeps failing: %s", write, causeOf(latest.err)).WithCause(storage.Partial(latest.err))
}

// causeOf describes a store's error to the operator. An internal error has no message of its own,
// so it takes the innermost cause: the outer ones can quote a statement's arguments.
func causeOf(err error) string {
	if known, ok := errors.AsType[*surehook.Error](err); ok && known.Code != surehook.Internal {
		return known.Message
	}
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	text := err.Error()
	return strings.ToValidUTF8(text[:min(len(text), maxCauseBytes)], "")
}
