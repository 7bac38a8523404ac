package engine

import (
	"cmp"
	"context"
	"math"
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/configcache"
	"github.com/surehook/surehook/engine/internal/inbox"
	"github.com/surehook/surehook/engine/internal/lifecycle"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/clock"
)

const (
	pullSessionKept = 7 * 24 * time.Hour // how long an ended session is remembered
	pullSessionStep = 100                // sessions in one query
	pullSessionSeen = 5 * time.Second    // between two writes of a session's last activity

	neverIdle = time.Duration(math.MaxInt64)
)

var errNotAlive = surehook.Errorf(surehook.NotAlive,
	"the session is not active: it was never opened, was closed, or timed out. The first pull opens a new session; reopen an ended one with PUT /v1/sessions/{id} and {\"anew\": true}")

// sessions opens and ends pull sessions. Its exported methods are documented on Engine.
type sessions struct {
	store               storage.PullSessions
	config              configcache.Writer
	signals             *inbox.Signals
	trimmer             *inbox.Trimmer
	gate                *lifecycle.Gate
	clock               *clock.Guard
	idle                func() time.Duration // after which a session times out
	audit               auditFunc
	storeNow, monotonic func() time.Time
	ended               func() // called after a session, and so each of its sentinels, has ended
	paused              func() bool

	recent recentSessions
}

func (ss *sessions) OpenSession(ctx context.Context, of SessionScope, id string, anew bool, by Actor) (*surehook.PullSession, error) {
	if !accept.Segment(id) {
		return nil, surehook.Invalid("session_id", "must be 1 to 200 printable ASCII characters without spaces, and neither . nor ..")
	}
	if s := ss.recent.lately(of, id, ss.monotonic()); s != nil && !anew {
		return s, nil
	}
	s := &surehook.PullSession{ID: id, Tenant: of.Tenant, Partner: of.Partner}
	open := func() error { return ss.open(ctx, s, anew, ss.audit(by, "session.open", id, of.Tenant, "")) }
	err := open()
	if surehook.CodeOf(err) == surehook.NotAlive && anew { // it has timed out, but has not been ended yet
		if err = ss.endIdle(ctx, of, id); err == nil {
			err = open()
		}
	}
	if surehook.CodeOf(err) == surehook.NotAlive {
		err = errNotAlive
	}
	if err != nil {
		return nil, err
	}
	ss.recent.saw(of, *s, ss.monotonic(), min(pullSessionSeen, ss.idle()/10))
	return s, nil
}

// open opens a session in the store. Downtime and a wrong clock do not make it idle.
func (ss *sessions) open(ctx context.Context, s *surehook.PullSession, anew bool, a *surehook.AuditEntry) error {
	refusal := ss.store.OpenPullSession(ctx, s, ss.idle(), anew, a)
	if surehook.CodeOf(refusal) != surehook.NotAlive {
		return refusal
	}
	apply, err := ss.timeoutsApply(ctx)
	if err != nil {
		return err
	}
	if apply {
		return refusal
	}
	return ss.store.OpenPullSession(ctx, s, neverIdle, anew, a)
}

// liveInbox returns the inbox of a session. It fails with NotAlive unless the session is active.
func (ss *sessions) liveInbox(ctx context.Context, of SessionScope, id string) (int64, error) {
	s, err := ss.store.PullSession(ctx, of.Tenant, of.Partner, id)
	switch {
	case surehook.CodeOf(err) == surehook.NotFound:
		return 0, errNotAlive
	case err != nil:
		return 0, err
	case !s.EndedAt.IsZero():
		return 0, errNotAlive
	case ss.storeNow().Sub(s.SeenAt) >= ss.idle():
		if apply, err := ss.timeoutsApply(ctx); err != nil || apply {
			return 0, cmp.Or(err, error(errNotAlive))
		}
	}
	return s.Key, nil
}

// hasEnded reports whether a session is known to have ended, or to have been replaced.
func (ss *sessions) hasEnded(ctx context.Context, s *surehook.PullSession) bool {
	if ss.recent.lately(SessionScope{s.Tenant, s.Partner}, s.ID, ss.monotonic()) != nil {
		return false
	}
	now, err := ss.store.PullSession(ctx, s.Tenant, s.Partner, s.ID)
	return err == nil && (now.Key != s.Key || !now.EndedAt.IsZero())
}

func (ss *sessions) CloseSession(ctx context.Context, of SessionScope, id string, by Actor) error {
	s, err := ss.store.PullSession(ctx, of.Tenant, of.Partner, id)
	if err != nil {
		return err
	}
	return ss.close(ctx, s, by)
}

func (ss *sessions) close(ctx context.Context, s *surehook.PullSession, by Actor) error {
	return ss.end(ctx, s, surehook.PullSessionClosed, 0, ss.audit(by, "session.close", s.ID, s.Tenant, ""))
}

func (ss *sessions) closeIdle(ctx context.Context, s *surehook.PullSession) error {
	return ss.end(ctx, s, surehook.PullSessionIdle, ss.idle(), ss.audit(Actor{}, "session.idle", s.ID, s.Tenant, ""))
}

// closeAll ends a tenant's sessions.
func (ss *sessions) closeAll(ctx context.Context, tenant string, by Actor) error {
	page := surehook.Page{Limit: pullSessionStep}
	for {
		sessions, err := ss.store.ListPullSessions(ctx, surehook.Viewer{Tenant: tenant}, page)
		if err != nil {
			return err
		}
		for _, s := range sessions {
			page.Cursor = s.Key
			if err := ss.close(ctx, s, by); err != nil {
				return err
			}
		}
		if len(sessions) < page.Limit {
			return nil
		}
	}
}

func (ss *sessions) endIdle(ctx context.Context, of SessionScope, id string) error {
	s, err := ss.store.PullSession(ctx, of.Tenant, of.Partner, id)
	if err != nil {
		return err
	}
	return ss.closeIdle(ctx, s)
}

// end ends a session, and wakes its readers. If idle is not zero, the session ends only if it
// has been idle for that long.
func (ss *sessions) end(ctx context.Context, s *surehook.PullSession, why string, idle time.Duration, a *surehook.AuditEntry) error {
	if !s.EndedAt.IsZero() {
		return nil
	}
	var ended bool
	err := ss.config.Write(func() (err error) {
		ended, err = ss.store.EndPullSession(ctx, s.Key, why, idle, a)
		return err
	})
	if err != nil || !ended {
		return err
	}
	ss.recent.forget(SessionScope{s.Tenant, s.Partner}, s.ID)
	ss.config.Refresh()
	ss.ended()
	ss.signals.Notify(s.Key)
	_ = ss.trimmer.Trim(ss.gate.Context(), s.Key, nil, surehook.SessionEnded) // emptyEnded tries again
	return nil
}

// timeoutsApply reports whether a session that looks idle really is: this node has been
// reachable, with a trusted clock, for the whole idle period. No session is idle during a pause.
func (ss *sessions) timeoutsApply(ctx context.Context) (bool, error) {
	if ss.paused() {
		return false, nil
	}
	r, err := ss.clock.Verify(ctx)
	if err != nil {
		return false, err
	}
	return r.Trusted() && r.Uptime >= ss.idle(), nil
}

// timeOut ends idle sessions, and forgets those that ended long ago.
func (ss *sessions) timeOut(ctx context.Context) error {
	if apply, err := ss.timeoutsApply(ctx); !apply {
		return err
	}
	idle, err := ss.store.IdlePullSessions(ctx, ss.idle(), pullSessionStep)
	if err != nil {
		return err
	}
	for _, s := range idle {
		if err := ss.closeIdle(ctx, s); err != nil {
			return err
		}
	}
	_, err = ss.store.ForgetPullSessions(ctx, pullSessionKept, pullSessionStep)
	return err
}

// emptyEnded turns the unread events of ended sessions into dead letters.
func (ss *sessions) emptyEnded(ctx context.Context) error {
	ended, err := ss.store.EndedPullSessions(ctx, pullSessionStep)
	if err != nil {
		return err
	}
	for _, s := range ended {
		if err := ss.trimmer.Trim(ctx, s.Key, nil, surehook.SessionEnded); err != nil {
			return err
		}
	}
	return nil
}

// recentSessions caches the sessions whose activity was just stored, so that most pulls write nothing.
type recentSessions struct {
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

func (x *recentSessions) lately(of SessionScope, id string, now time.Time) *surehook.PullSession {
	x.mu.Lock()
	defer x.mu.Unlock()
	if at, ok := x.last[seenKey{of, id}]; ok && now.Before(at.until) {
		return &at.session
	}
	return nil
}

func (x *recentSessions) saw(of SessionScope, s surehook.PullSession, now time.Time, grain time.Duration) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.last == nil || len(x.last) >= seenMost {
		x.last = make(map[seenKey]seenAt)
	}
	x.last[seenKey{of, s.ID}] = seenAt{s, now.Add(grain)}
}

func (x *recentSessions) forget(of SessionScope, id string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.last, seenKey{of, id})
}
