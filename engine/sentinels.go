package engine

import (
	"context"

	"github.com/surehook/surehook"
)

// Sentinel describes a sentinel to create. Match and Until are required, as is either a URL
// with its Secret, or a Session.
type Sentinel struct {
	ID              string // sen_…, from NewID; generated if empty
	Tenant, Partner string // the owner; both empty means the platform
	Principal       string // the caller, for whom successful challenges are remembered
	Match           []surehook.Clause
	Until           surehook.Until
	Group, Label    string
	Provider, Watch string
	Plan            int64 // of the watch, from the store's PlanWatch; 0 if there is none

	URL    string // of the callback, which is challenged first
	Secret string // whsec_…
	Limits surehook.Limits

	Session string // that pulls its events
	Urgency surehook.Urgency
}

// The reasons for which a callback was not verified.
const (
	ChallengeFailed  = "challenge_failed" // the secret is malformed, or the response did not echo the challenge
	ChallengeTimeout = "timeout"          // no response in time, or no connection
	ChallengeNoHTTPS = "non_https"        // the URL's scheme
	ChallengeBlocked = "ssrf_blocked"     // the URL or its address is not public, or the response was a redirect
	ChallengeStatus  = "non_2xx"
)

// ChallengeError says why a callback was not verified. It contains no part of the URL.
type ChallengeError struct {
	Reason string // one of the Challenge constants
	Detail string // for people
	Secret bool   // whether the secret was the cause
}

func (e *ChallengeError) Error() string {
	return "callback verification failed: " + e.Reason + ": " + e.Detail
}

// CreateSentinel stores a sentinel with an endpoint of its own, and later events are matched
// against it. If the callback fails its challenge, the error is a *ChallengeError.
func (e *Engine) CreateSentinel(ctx context.Context, s Sentinel, by Actor) (*surehook.Endpoint, error) {
	return e.sentinels.CreateSentinel(ctx, s, by)
}

// CheckSentinel validates s as CreateSentinel does, and stores nothing. It challenges the
// callback, and a success is remembered for 10 minutes. It sets s.ID if that is empty.
func (e *Engine) CheckSentinel(ctx context.Context, s *Sentinel) error {
	_, err := e.sentinels.prepare(ctx, s)
	return err
}

// ChangeSentinel applies f, which may change a sentinel's status, clauses, group, label, watch
// and last error. An ended sentinel cannot become active again.
func (e *Engine) ChangeSentinel(ctx context.Context, id string, f func(*surehook.Sentinel) error, action string, by Actor) (*surehook.Endpoint, error) {
	return e.sentinels.ChangeSentinel(ctx, id, f, action, by)
}

// ChangeSentinelSecret gives a sentinel's callback a new secret, after it has passed a challenge
// with it. The old secret also signs for 10 minutes. The current secret changes nothing.
func (e *Engine) ChangeSentinelSecret(ctx context.Context, principal, id, secret string, by Actor) (*surehook.Endpoint, error) {
	return e.sentinels.ChangeSentinelSecret(ctx, principal, id, secret, by)
}

// RemoveSentinel deletes a sentinel and its secret, and cancels its watch. Its pending
// deliveries become dead letters with sentinel_removed.
func (e *Engine) RemoveSentinel(ctx context.Context, id string, by Actor) error {
	return e.sentinels.RemoveSentinel(ctx, id, by)
}

// SentinelCounts counts sentinels by status. A change of the last few seconds may be missing.
func (e *Engine) SentinelCounts() map[surehook.SentinelStatus]int { return e.index.Sentinels() }
