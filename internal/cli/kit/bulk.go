package kit

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook/client"
)

// RepeatHint is the advice of Unfinished for a command that is safe to repeat.
const RepeatHint = "the command is incomplete, and may have made changes that are not shown; repeat it to finish"

// Bulk describes a command that changes many items, with one or more requests.
type Bulk struct {
	Status func() string // what has been done so far, such as "200 events erased"; only Advance needs it
	Result func() error  // prints what has been done
	DryRun bool          // the requests change nothing
}

// BulkRun is a bulk command in progress.
type BulkRun struct {
	bulk    Bulk
	c       *CLI
	status  atomic.Pointer[string] // nil until a request has succeeded
	refused []error                // one for each ID that was left out
}

// RunBulk calls work, and shows its progress if it takes a while. It prints the result even if work
// fails after some requests have succeeded. It returns nil only if work did, and no ID was refused.
func (c *CLI) RunBulk(b Bulk, work func(*BulkRun) error) error {
	r := &BulkRun{bulk: b, c: c}
	stop := r.showProgress()
	err := work(r)
	stop()
	started := r.status.Load() != nil
	var printErr error
	if started || err == nil && len(r.refused) == 0 {
		printErr = b.Result()
	}
	refusal := r.refusal(started)
	if err == nil {
		return errors.Join(refusal, printErr)
	}
	if refusal != nil {
		c.Say("%s", refusal)
	}
	if !started && HadNoEffect(err) || b.DryRun {
		return err
	}
	return c.Unfinished(err, RepeatHint)
}

// Advance records that a request has succeeded. Call it after updating the counts of Bulk.Status.
func (r *BulkRun) Advance() { r.status.Store(new(r.bulk.Status() + " so far")) }

// showProgress has its own clock, because a single request can take long too.
func (r *BulkRun) showProgress() (stop func()) {
	const quietFor, redrawEvery = time.Second, 250 * time.Millisecond
	progress, start, done := r.c.Progress(), time.Now(), make(chan struct{})
	var shown sync.WaitGroup
	shown.Go(func() {
		defer progress.End()
		for wait := quietFor; ; wait = redrawEvery {
			select {
			case <-done:
				return
			case <-time.After(wait):
			}
			line := "waiting for the server"
			if status := r.status.Load(); status != nil {
				line = *status
			}
			progress.Show(fmt.Sprintf("%s  ", time.Since(start).Truncate(time.Second)), line)
		}
	})
	return func() {
		close(done)
		shown.Wait()
	}
}

// refusal returns the error for the IDs that were left out, with the exit code of the first, or nil.
func (r *BulkRun) refusal(started bool) error {
	if len(r.refused) == 0 {
		return nil
	}
	code, hint := ExitFailed, NothingChanged
	if e, ok := errors.AsType[*ExitError](r.refused[0]); ok {
		code = e.Code
	}
	if started {
		hint = "the other IDs were processed"
	}
	if len(r.refused) == 1 {
		return Fail(code, hint, "%w", r.refused[0])
	}
	list := strings.ReplaceAll(errors.Join(r.refused...).Error(), "\n", "\n  ")
	return Fail(code, hint, "%d IDs were refused:\n  %s", len(r.refused), list)
}

// HadNoEffect reports whether a failed request is known to have changed nothing.
func HadNoEffect(err error) bool {
	if p, ok := errors.AsType[*client.Problem](err); ok {
		return p.Status < http.StatusInternalServerError
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op == "dial"
	}
	_, unreachable := errors.AsType[*client.ReachError](err)
	_, unclear := errors.AsType[*client.AnswerError](err)
	return !unreachable && !unclear && !errors.Is(err, context.Canceled)
}

// Unfinished is Explain for an error after which a command may have made some of its changes.
// The advice follows the error's own hint, and replaces NothingChanged.
func (c *CLI) Unfinished(err error, advice string) error {
	err = c.Explain(err)
	e, ok := errors.AsType[*ExitError](err)
	if !ok {
		return &ExitError{Code: ExitFailed, Err: err, Hint: advice}
	}
	if e.Hint != "" && e.Hint != NothingChanged {
		advice = e.Hint + "\n  " + advice
	}
	return &ExitError{Code: e.Code, Err: e.Err, Hint: advice}
}
