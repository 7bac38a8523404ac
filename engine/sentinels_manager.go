package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/configcache"
	"github.com/surehook/surehook/engine/internal/endpoint"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/engine/internal/membership"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/clock"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/profile"
	"github.com/surehook/surehook/signing"
)

const (
	sentinelStep = 500
	reapStep     = 100 // smaller, because each removal writes an audit entry
)

var errNoSentinel = surehook.Errorf(surehook.NotFound, "no such sentinel")

// sentinels creates, changes and ends sentinels, each of which has an endpoint of its own.
// Its exported methods are documented on Engine.
type sentinels struct {
	store      sentinelsStore
	index      *fanout.Index
	config     configcache.Writer
	writer     *endpoint.Writer
	secrets    *endpoint.Secrets
	challenger *challenger
	clock      *clock.Guard
	log        *slog.Logger
	audit      auditFunc
	newID      func(prefix string) string
	now        func() time.Time
	wakeEnding func() // schedules a call of endExpired

	subscriptions *subscriptions

	// A sentinel's endpoint is built, checked and given secrets like any other.
	build       func(id string, w Webhook) *surehook.Endpoint
	checkPulled func(context.Context, *surehook.Endpoint, Webhook) error
	rotate      func(ctx context.Context, id, secret string, overlap time.Duration, by Actor) (*surehook.Endpoint, string, error)

	// See Options.
	maxSentinels int
	limits       func() membership.Limits
	ended        func(surehook.Code, int)
}

type sentinelsStore interface {
	storage.Endpoints
	storage.Queue
	storage.Sentinels
}

func (sn *sentinels) CreateSentinel(ctx context.Context, s Sentinel, by Actor) (*surehook.Endpoint, error) {
	ep, err := sn.prepare(ctx, &s)
	if err != nil {
		return nil, err
	}
	if s.Session == "" {
		secret, err := signing.ParseSecret(s.Secret)
		if err != nil {
			return nil, err // not expected: the challenge has parsed it already
		}
		if err := sn.secrets.Set(ep, secret.Bytes()); err != nil {
			return nil, err
		}
	}
	return sn.create(ctx, ep, by)
}

// prepare returns the endpoint of a new sentinel, after every check that needs no transaction.
func (sn *sentinels) prepare(ctx context.Context, s *Sentinel) (*surehook.Endpoint, error) {
	if s.ID == "" {
		s.ID = sn.newID("sen")
	}
	w := Webhook{Tenant: s.Tenant, Partner: s.Partner, URL: s.URL, Secret: s.Secret, Profile: profile.Sentinel.Name, Limits: s.Limits,
		Pull: s.Session != "", Session: s.Session, Urgency: string(s.Urgency)}
	ep := sn.build(s.ID, w)
	ep.Sentinel = &surehook.Sentinel{ID: s.ID, Match: s.Match, Until: s.Until, Status: surehook.SentinelActive, Provider: s.Provider, Watch: s.Watch, Plan: s.Plan,
		Group: s.Group, Label: s.Label, Session: s.Session, Principal: s.Principal}
	if s.Until.Kind == surehook.UntilTerminal {
		ep.Sentinel.OpenClauses = ^0 // including clauses that a change adds
	}
	if err := sn.check(ep); err != nil {
		return nil, err
	}
	if s.Session != "" {
		return ep, sn.checkPulled(ctx, ep, w)
	}
	_, err := sn.challenger.verify(ctx, s.Principal, ep, s.Secret)
	return ep, err
}

func (sn *sentinels) checkRoom(ep *surehook.Endpoint) error {
	// Counting in the store would get slower with each sentinel. Counting here may admit
	// a few too many if several nodes create them at once.
	if most := sn.maxSentinels; most > 0 && sn.index.Watches(ep) >= most {
		return surehook.Errorf(surehook.LimitReached, "the limit of %d sentinels has been reached; remove one first", most)
	}
	return nil
}

func (sn *sentinels) create(ctx context.Context, ep *surehook.Endpoint, by Actor) (*surehook.Endpoint, error) {
	if err := sn.checkRoom(ep); err != nil {
		return nil, err
	}
	err := sn.writer.Create(ctx, ep, 0, sn.audit(by, "sentinel.create", ep.ID, ep.Tenant, ""))
	if err != nil {
		return nil, err
	}
	if ep.Sentinel.Until.Kind == surehook.UntilAt {
		sn.wakeEnding() // this sentinel may be the next to end
	}
	return ep, nil
}

func (sn *sentinels) RemoveSentinel(ctx context.Context, id string, by Actor) error {
	ep, err := sn.find(ctx, id)
	if err != nil {
		return err
	}
	if mcpevents.Is(ep) {
		_, err := sn.subscriptions.End(ctx, []*surehook.Endpoint{ep}, mcpevents.Forbidden("an administrator ended the subscription"), engineparts.Actor(by))
		return err
	}
	return sn.writer.Delete(ctx, id, sn.audit(by, "sentinel.remove", id, ep.Tenant, ""))
}

func (sn *sentinels) ChangeSentinel(ctx context.Context, id string, f func(*surehook.Sentinel) error, action string, by Actor) (*surehook.Endpoint, error) {
	return sn.writer.Update(ctx, id, func(ep *surehook.Endpoint) error {
		if ep.Sentinel == nil {
			return errNoSentinel
		}
		was := ep.Sentinel.Status
		if err := f(ep.Sentinel); err != nil {
			return err
		}
		if was == surehook.SentinelExpired && ep.Sentinel.Status != was {
			return surehook.Errorf(surehook.Conflict, "the sentinel has ended (%s); create another one", ep.Sentinel.Ended)
		}
		ep.UpdatedAt = sn.now()
		return cmp.Or(checkSentinelText(ep.Sentinel), checkClauses(ep.Sentinel.Match))
	}, sn.audit(by, action, id, "", ""))
}

func (sn *sentinels) ChangeSentinelSecret(ctx context.Context, principal, id, secret string, by Actor) (*surehook.Endpoint, error) {
	ep, err := sn.find(ctx, id)
	switch {
	case err != nil:
		return nil, err
	case ep.Pulled():
		return nil, surehook.Errorf(surehook.Conflict, "the sentinel has no secret, because its events are pulled")
	case ep.Sentinel.Status == surehook.SentinelExpired:
		return nil, surehook.Errorf(surehook.Conflict, "the sentinel has ended (%s); create another one", ep.Sentinel.Ended)
	}
	if s, err := signing.ParseSecret(secret); err == nil && sn.secrets.IsCurrent(ep, s.Bytes()) {
		return ep, nil
	}
	if _, err := sn.challenger.verify(ctx, principal, ep, secret); err != nil {
		return nil, err
	}
	changed, _, err := sn.rotate(ctx, id, secret, profile.Sentinel.OverlapDefault, by)
	if errors.Is(err, endpoint.ErrHasSecret) {
		return sn.find(ctx, id)
	}
	return changed, err
}

// find returns a sentinel's endpoint.
func (sn *sentinels) find(ctx context.Context, id string) (*surehook.Endpoint, error) {
	ep, err := sn.store.Endpoint(ctx, id)
	if surehook.CodeOf(err) == surehook.NotFound || err == nil && ep.Sentinel == nil {
		return nil, errNoSentinel
	}
	return ep, err
}

// endExpired ends the sentinels whose time is over, and tells other nodes about those that
// an event has ended.
func (sn *sentinels) endExpired(ctx context.Context) (more bool, err error) {
	n, more, err := sn.store.EndSentinels(ctx, sentinelStep)
	if n > 0 {
		sn.log.Info("sentinels ended", "sentinels", n, "status", "ended:expired")
		sn.config.Refresh()
	}
	return more, err
}

// reap deletes one batch of the sentinels that ended long ago.
func (sn *sentinels) reap(ctx context.Context) (more bool, err error) {
	keep := sn.limits().KeepSentinels
	if keep == 0 {
		return false, nil
	}
	r, err := sn.clock.Verify(ctx)
	if err != nil || !r.Trusted() {
		return false, err
	}
	n, more, err := sn.store.ReapSentinels(ctx, keep+r.Lag(), reapStep, sn.audit(Actor{}, "sentinel.reap", "", "", ""))
	if n > 0 {
		sn.log.Info("removed ended sentinels", "sentinels", n)
		sn.config.Refresh()
	}
	return more, err
}

// trimQueues enforces Options.SentinelQueue.
func (sn *sentinels) trimQueues(ctx context.Context) error {
	queue := int(sn.limits().SentinelQueue)
	if queue == 0 {
		return nil
	}
	if !sn.index.HasSentinels() {
		return nil // the scan's cost grows with other endpoints' backlog
	}
	due, err := sn.store.DueEndpoints(ctx)
	for _, d := range due {
		ep := sn.index.Endpoint(d.EndpointKey)
		if ep == nil || ep.Sentinel == nil || ep.Pulled() {
			continue
		}
		for more := true; more && err == nil; {
			var n int
			if n, more, err = sn.store.TrimSentinel(ctx, ep.Key, queue, sentinelStep); n > 0 {
				sn.log.Warn("a sentinel's queue is full; its oldest deliveries became dead letters", "webhook_id", ep.ID, "events", n)
				sn.ended(surehook.SentinelFull, n)
			}
		}
	}
	return err
}

const (
	maxClauses = 50 // each has a bit in surehook.Sentinel.OpenClauses
	maxTypes   = 50
	maxSubject = 256
	maxTypeLen = 128
	maxLabel   = 200
)

func (sn *sentinels) check(ep *surehook.Endpoint) error {
	n := ep.Sentinel
	switch {
	case n.Until.Kind == surehook.UntilAt && !n.Until.At.After(sn.now()):
		return surehook.Invalid("until.ms", "must be in the future")
	case n.Until.Kind == surehook.UntilCount && n.Until.Count < 1:
		return surehook.Invalid("until.n", "must be at least 1")
	}
	if err := checkSentinelText(n); err != nil {
		return err
	}
	switch n.Until.Kind {
	case surehook.UntilTerminal, surehook.UntilAt, surehook.UntilCount, surehook.UntilNever:
	default:
		return surehook.Invalid("until.kind", "must be subject_terminal, at, count or never")
	}
	return cmp.Or(checkClauses(n.Match), profiles.CheckLimits(ep.Limits))
}

func checkSentinelText(n *surehook.Sentinel) error {
	switch {
	case utf8.RuneCountInString(n.Group) > maxLabel || !printable(n.Group):
		return invalidf("group", "must be at most %d characters of text", maxLabel)
	case utf8.RuneCountInString(n.Label) > maxLabel || !printable(n.Label):
		return invalidf("label", "must be at most %d characters of text", maxLabel)
	}
	return nil
}

func checkClauses(match []surehook.Clause) error {
	switch {
	case len(match) == 0:
		return surehook.Invalid("match", "must have at least one clause")
	case len(match) > maxClauses:
		return invalidf("match", "must have at most %d clauses", maxClauses)
	}
	for i, c := range match {
		if err := checkClause(i, c); err != nil {
			return err
		}
	}
	return nil
}

func invalidf(path, format string, args ...any) error {
	return surehook.Invalid(path, fmt.Sprintf(format, args...))
}

func clausePath(i int, field string) string { return fmt.Sprintf("match[%d].%s", i, field) }

// printable reports whether s is valid UTF-8 without control characters.
func printable(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, unicode.IsControl)
}

func typeGlob(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool {
		return r != '*' && r != '.' && !accept.TypeNameChar(r)
	})
}

func checkClause(i int, c surehook.Clause) error {
	switch {
	case c.Subject == "" || len(c.Subject) > maxSubject || !printable(c.Subject):
		return invalidf(clausePath(i, "subject"), "must be 1 to %d bytes of text", maxSubject)
	case len(c.Types) > maxTypes:
		return invalidf(clausePath(i, "types"), "must have at most %d entries", maxTypes)
	}
	for _, glob := range c.Types {
		if glob == "" || len(glob) > maxTypeLen || !typeGlob(glob) {
			return invalidf(clausePath(i, "types"), "must be event types of at most %d letters, digits and - _ . / :, with * as a wildcard", maxTypeLen)
		}
	}
	return nil
}
