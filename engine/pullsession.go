package engine

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/accept"
)

const (
	pullSessionEvery = 30 * time.Second   // between two looks for sessions that are idle
	pullSessionKept  = 7 * 24 * time.Hour // how long one that ended is remembered
	pullSessionStep  = 100                // sessions in one go
	pullSessionSeen  = 5 * time.Second    // after which one is written down as seen again

	neverIdle = time.Duration(math.MaxInt64)
)

var errNotAlive = surehook.Errorf(surehook.NotAlive,
	"the session is not active: it was never opened, was closed, or timed out. The first pull opens a new session; reopen an ended one with PUT /v1/sessions/{id} and {\"anew\": true}")

// SessionScope says whose session it is: a tenant's, a partner's, or the platform's.
type SessionScope struct{ Tenant, Partner string }

// OpenSession finds a scope's session, or begins one. Of one that has ended it tells
// session_not_alive, unless anew: then another one with this id begins, with an empty
// inbox.
func (e *Engine) OpenSession(ctx context.Context, of SessionScope, id string, anew bool, by Actor) (*surehook.PullSession, error) {
	if !accept.Segment(id) {
		return nil, surehook.Invalid("session_id", "must be 1 to 200 printable ASCII characters without spaces, and neither . nor ..")
	}
	if s := e.sessions.lately(of, id, e.opt.monotonic()); s != nil && !anew {
		return s, nil
	}
	s := &surehook.PullSession{ID: id, Tenant: of.Tenant, Partner: of.Partner}
	open := func() error { return e.openSession(ctx, s, anew, e.audit(by, "session.open", id, of.Tenant, "")) }
	err := open()
	if surehook.CodeOf(err) == surehook.NotAlive && anew { // it is idle for too long, and not ended yet
		if err = e.endIdle(ctx, of, id); err == nil {
			err = open()
		}
	}
	if surehook.CodeOf(err) == surehook.NotAlive {
		err = errNotAlive
	}
	if err != nil {
		return nil, err
	}
	e.sessions.saw(of, *s, e.opt.monotonic(), min(pullSessionSeen, e.opt.SessionIdle/10))
	return s, nil
}

// openSession opens a session in the store. Downtime and a wrong clock do not make it idle.
func (e *Engine) openSession(ctx context.Context, s *surehook.PullSession, anew bool, a *surehook.AuditEntry) error {
	refusal := e.store.OpenPullSession(ctx, s, e.opt.SessionIdle, anew, a)
	if surehook.CodeOf(refusal) != surehook.NotAlive {
		return refusal
	}
	apply, err := e.timeoutsApply(ctx)
	if err != nil {
		return err
	}
	if apply {
		return refusal
	}
	return e.store.OpenPullSession(ctx, s, neverIdle, anew, a)
}

// seen remembers sessions that were heard of a moment ago, so that not every pull
// writes.
type seen struct {
	mu   sync.Mutex
	last map[seenKey]seenAt
}

type seenKey struct {
	of SessionScope
	id string
}

type seenAt struct {
	session surehook.PullSession
	until   time.Time
}

const seenMost = 10_000

func (x *seen) lately(of SessionScope, id string, now time.Time) *surehook.PullSession {
	x.mu.Lock()
	defer x.mu.Unlock()
	if at, ok := x.last[seenKey{of, id}]; ok && now.Before(at.until) {
		return &at.session
	}
	return nil
}

func (x *seen) saw(of SessionScope, s surehook.PullSession, now time.Time, grain time.Duration) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.last == nil || len(x.last) >= seenMost {
		x.last = make(map[seenKey]seenAt)
	}
	x.last[seenKey{of, s.ID}] = seenAt{s, now.Add(grain)}
}

func (x *seen) forget(of SessionScope, id string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.last, seenKey{of, id})
}

// CloseSession ends a session. Its endpoints are disabled, and what wasn't pulled
// becomes dead letters.
func (e *Engine) CloseSession(ctx context.Context, of SessionScope, id string, by Actor) error {
	s, err := e.store.PullSession(ctx, of.Tenant, of.Partner, id)
	if err != nil {
		return err
	}
	if !s.EndedAt.IsZero() {
		return nil
	}
	return e.endSession(ctx, s, surehook.PullSessionClosed, 0, e.audit(by, "session.close", id, of.Tenant, ""))
}

func (e *Engine) endIdle(ctx context.Context, of SessionScope, id string) error {
	s, err := e.store.PullSession(ctx, of.Tenant, of.Partner, id)
	if err != nil || !s.EndedAt.IsZero() {
		return err
	}
	return e.endSession(ctx, s, surehook.PullSessionIdle, e.opt.SessionIdle, e.audit(Actor{}, "session.idle", id, of.Tenant, ""))
}

func (e *Engine) endSession(ctx context.Context, s *surehook.PullSession, why string, idle time.Duration, a *surehook.AuditEntry) error {
	var ended bool
	err := e.config.Write(func() (err error) {
		ended, err = e.store.EndPullSession(ctx, s.Key, why, idle, a)
		return err
	})
	if err != nil || !ended {
		return err
	}
	e.sessions.forget(SessionScope{s.Tenant, s.Partner}, s.ID)
	e.config.Refresh()
	e.wakeSentinels()       // of its sentinels
	e.signals.Notify(s.Key) // who waits there is told
	_ = e.trimmer.Trim(e.ctx, s.Key, nil, surehook.SessionEnded)
	return nil
}

// PullSession reads a session's inbox, as Pull an endpoint's. The first pull begins the
// session, and each one keeps it alive.
func (e *Engine) PullSession(ctx context.Context, of SessionScope, id string, req PullRequest, by Actor) (PullPage, error) {
	s, err := e.OpenSession(ctx, of, id, false, by)
	if err != nil {
		return PullPage{}, err
	}
	page, err := e.pull(ctx, e.sessionInbox(s), req)
	if err == nil && len(page.Items) == 0 && req.Wait > 0 {
		_, err = e.OpenSession(ctx, of, id, false, by) // it may have ended meanwhile; and whoever waits is there
	}
	if surehook.CodeOf(err) == surehook.NotFound {
		err = errNotAlive
	}
	return page, err
}

// AckSession acknowledges events of a session, as Ack an endpoint's.
func (e *Engine) AckSession(ctx context.Context, of SessionScope, id, cursor string, by Actor) (int, error) {
	return e.AcknowledgeSession(ctx, of, id, AckRequest{Cursor: cursor}, by)
}

// AcknowledgeSession is AckSession with options.
func (e *Engine) AcknowledgeSession(ctx context.Context, of SessionScope, id string, req AckRequest, by Actor) (int, error) {
	if _, err := e.store.PullSession(ctx, of.Tenant, of.Partner, id); err != nil {
		return 0, err
	}
	s, err := e.OpenSession(ctx, of, id, false, by)
	if err != nil {
		return 0, err
	}
	return e.ackCursor(ctx, e.sessionInbox(s), req)
}

func (e *Engine) sessionInbox(s *surehook.PullSession) openInbox {
	scope := &surehook.Endpoint{Tenant: s.Tenant, Partner: s.Partner}
	return openInbox{key: s.Key, held: func() bool { return e.suspensions.Held(scope) }, over: func(ctx context.Context) bool {
		if e.sessions.lately(SessionScope{s.Tenant, s.Partner}, s.ID, e.opt.monotonic()) != nil {
			return false
		}
		now, err := e.store.PullSession(ctx, s.Tenant, s.Partner, s.ID)
		return err == nil && (now.Key != s.Key || !now.EndedAt.IsZero())
	}}
}

// timeoutsApply reports whether a session that looks idle really is: this node has been
// reachable, with a trusted clock, for the whole idle period.
func (e *Engine) timeoutsApply(ctx context.Context) (bool, error) {
	r, err := e.clock.Verify(ctx)
	if err != nil {
		return false, err
	}
	return r.Trusted() && r.Uptime >= e.opt.SessionIdle, nil
}

// timeOutSessions ends idle sessions, and forgets those that ended long ago.
func (e *Engine) timeOutSessions(ctx context.Context) error {
	if apply, err := e.timeoutsApply(ctx); !apply {
		return err
	}
	idle, err := e.store.IdlePullSessions(ctx, e.opt.SessionIdle, pullSessionStep)
	if err != nil {
		return err
	}
	for _, s := range idle {
		if err := e.endSession(ctx, s, surehook.PullSessionIdle, e.opt.SessionIdle, e.audit(Actor{}, "session.idle", s.ID, s.Tenant, "")); err != nil {
			return err
		}
	}
	_, err = e.store.ForgetPullSessions(ctx, pullSessionKept, pullSessionStep)
	return err
}

// emptyEndedSessions turns the unread events of ended sessions into dead letters.
func (e *Engine) emptyEndedSessions(ctx context.Context) error {
	ended, err := e.store.EndedPullSessions(ctx, pullSessionStep)
	if err != nil {
		return err
	}
	for _, s := range ended {
		if err := e.trimmer.Trim(e.ctx, s.Key, nil, surehook.SessionEnded); err != nil {
			return err
		}
	}
	return nil
}
