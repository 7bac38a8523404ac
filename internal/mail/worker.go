package mail

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/background"
)

const (
	defaultPoll = 5 * time.Second
	// The other waits are multiples of the poll interval.
	gatherPolls     = 2
	maxBackoffPolls = 6
	maxRetryPolls   = 180

	burst    = 4
	interval = 8 * time.Hour
	maxItems = 200

	connections   = 4
	lease         = 2 * time.Minute // longer than connecting and sending can take
	failureLife   = 2 * lease       // a failing attempt is repeated sooner
	giveUpAfter   = 5 * 24 * time.Hour
	keepRejected  = 30 * 24 * time.Hour
	activeFor     = 7 * 24 * time.Hour
	activateEvery = time.Hour

	// giveUpAttempts is how many attempts fit into giveUpAfter. A message gets them all, even
	// if downtime or a step of the clock has made it older.
	giveUpAttempts = int(giveUpAfter / (maxRetryPolls * defaultPoll))
)

// The results of an attempt to send a message.
const (
	Sent     = "sent"
	Deferred = "deferred" // a temporary error
	Rejected = "rejected" // a permanent error
)

// Options configures a Worker.
type Options struct {
	Sender   *Sender
	Queue    storage.MailQueue
	Tenants  storage.Tenants
	Operator []string // the addresses for platform and partner endpoints
	Logger   *slog.Logger
	Observe  func(result string) // called after each attempt, concurrently
	Poll     time.Duration       // 5 s
	Trigger  background.Trigger  // optional; lets a test request a run
}

// Worker composes and sends messages in the background. Every node may run one.
type Worker struct {
	opt       Options
	activated time.Time
	cancel    context.CancelFunc
	done      chan struct{}
	failure   atomic.Pointer[serverFailure]
}

// serverFailure is an error that affects every message.
type serverFailure struct {
	text string
	at   time.Time
}

// Failure returns why the SMTP server could not be used in the latest attempt, or "".
// It forgets a failure that is not repeated, because another node has sent the message.
func (w *Worker) Failure() string {
	f := w.failure.Load()
	if f == nil || time.Since(f.at) > failureLife {
		return ""
	}
	return f.text
}

// Start makes the store keep notices, and starts sending them.
func Start(ctx context.Context, opt Options) *Worker {
	opt.Poll = cmp.Or(opt.Poll, defaultPoll)
	w := &Worker{opt: opt, done: make(chan struct{})}
	if err := w.activate(ctx); err != nil {
		w.warn(ctx, "cannot compose email; retrying", err) // a full disk must not prevent the start
	}
	ctx, w.cancel = context.WithCancel(context.WithoutCancel(ctx))
	go w.run(ctx)
	return w
}

// Stop ends the worker. A message that it interrupts is sent again later.
func (w *Worker) Stop(ctx context.Context) error {
	w.cancel()
	select {
	case <-w.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (w *Worker) activate(ctx context.Context) error {
	// The stored period ends by the wall clock, so a forward step needs a renewal too.
	if max(time.Since(w.activated), time.Since(w.activated.Round(0))) < activateEvery {
		return nil
	}
	if err := w.opt.Queue.ActivateMail(ctx, activeFor, keepRejected); err != nil {
		return fmt.Errorf("turning on email: %w", err)
	}
	w.activated = time.Now()
	return nil
}

func (w *Worker) run(ctx context.Context) {
	defer close(w.done)
	polls := 1
	var request background.Request
	for {
		err := w.compose(ctx)
		if err != nil {
			w.warn(ctx, "cannot compose email; retrying", err)
		}
		if w.sendDue(ctx) {
			polls = 1
		} else {
			polls = min(2*polls, maxBackoffPolls)
		}
		request.Finish(err)
		request = nil
		select {
		case request = <-w.opt.Trigger:
		case <-ctx.Done():
			return
		case <-time.After(time.Duration(polls) * w.opt.Poll):
		}
	}
}

func (w *Worker) warn(ctx context.Context, message string, err error) {
	if ctx.Err() == nil {
		w.opt.Logger.Warn(message, "error", err)
	}
}

func (w *Worker) compose(ctx context.Context) error {
	if err := w.activate(ctx); err != nil {
		return err
	}
	policy := storage.MailPolicy{Gather: gatherPolls * w.opt.Poll, Burst: burst, Interval: interval, MaxItems: maxItems, Recipients: w.recipients}
	for {
		more, err := w.opt.Queue.ComposeMail(ctx, policy)
		if err != nil {
			return err
		}
		if !more {
			return nil
		}
	}
}

func (w *Worker) recipients(t *surehook.Tenant) []string {
	if t.ID == "" {
		return w.opt.Operator
	}
	return accept.Contacts(t)
}

// outcome says whether to go on after a message.
type outcome int

const (
	proceed outcome = iota
	idle
	blocked // no message can be sent for now
)

// sendDue sends the messages that are due, and reports whether the server was usable.
// It opens more connections only after the first has worked.
func (w *Worker) sendDue(ctx context.Context) bool {
	first := &session{Sender: w.opt.Sender}
	defer first.close()
	if result := w.sendNext(ctx, first); result != proceed {
		return result == idle
	}
	var others sync.WaitGroup
	defer others.Wait()
	for range connections - 1 {
		others.Go(func() {
			s := &session{Sender: w.opt.Sender}
			defer s.close()
			w.drain(ctx, s)
		})
	}
	return w.drain(ctx, first) == idle
}

func (w *Worker) drain(ctx context.Context, s *session) outcome {
	for {
		if result := w.sendNext(ctx, s); result != proceed {
			return result
		}
	}
}

func (w *Worker) sendNext(ctx context.Context, s *session) outcome {
	m, err := w.opt.Queue.ClaimMail(ctx, lease)
	if err != nil {
		w.warn(ctx, "cannot read queued email; retrying", err)
		return blocked
	}
	if m == nil {
		return idle
	}
	if !w.stillContact(ctx, m) {
		if err := w.opt.Queue.DeleteMail(ctx, m.ID); err != nil {
			w.warn(ctx, "cannot delete email to a removed contact; retrying", err)
			return blocked
		}
		return proceed
	}
	var failure *Error
	if c, err := s.render(m); err != nil {
		failure = &Error{Text: err.Error(), Permanent: true, OfMessage: true}
	} else {
		failure = s.send(ctx, m.ID, m.Recipient, c)
	}
	if err := w.record(ctx, m, failure); err != nil {
		w.warn(ctx, "cannot record the result of sending email; the message may be sent twice", err)
		return blocked
	}
	if failure != nil && !failure.OfMessage {
		return blocked
	}
	return proceed
}

// stillContact reports whether a message's recipient has not been removed since it was queued.
// If the tenant cannot be read, it returns true, so that no message is lost.
func (w *Worker) stillContact(ctx context.Context, m *storage.MailMessage) bool {
	if m.Tenant == "" {
		return true
	}
	tenant, err := w.opt.Tenants.Tenant(ctx, m.Tenant)
	if err != nil {
		return surehook.CodeOf(err) != surehook.NotFound
	}
	return slices.ContainsFunc(accept.Contacts(tenant), func(address string) bool { return strings.EqualFold(address, m.Recipient) })
}

// retriedEnough compares only times from the store's clock.
func retriedEnough(m *storage.MailMessage) bool {
	return m.Attempts >= giveUpAttempts && m.Due.Sub(m.CreatedAt) > giveUpAfter
}

// record stores an attempt's result. A failure that affects all messages, such as a wrong
// password, never drops one.
func (w *Worker) record(ctx context.Context, m *storage.MailMessage, failure *Error) error {
	stopping := ctx.Err() != nil
	ctx = context.WithoutCancel(ctx)
	if failure == nil {
		w.failure.Store(nil)
		w.opt.Observe(Sent)
		return w.opt.Queue.DeleteMail(ctx, m.ID)
	}
	if stopping {
		return w.opt.Queue.RetryMail(ctx, m.ID, 0, m.Error)
	}
	result := Deferred
	if failure.Permanent {
		result = Rejected
	}
	w.opt.Observe(result)
	w.opt.Logger.Warn("cannot send email", "tenant", m.Tenant, "result", result, "error", failure)
	switch {
	case !failure.OfMessage:
		w.failure.Store(&serverFailure{text: failure.Text, at: time.Now()})
		return w.opt.Queue.RetryMail(ctx, m.ID, 0, failure.Text)
	case failure.Permanent, retriedEnough(m):
		return w.opt.Queue.RejectMail(ctx, m.ID, failure.Text)
	}
	polls := min(1<<min(m.Attempts, 10), maxRetryPolls)
	return w.opt.Queue.RetryMail(ctx, m.ID, time.Duration(polls)*w.opt.Poll, failure.Text)
}
