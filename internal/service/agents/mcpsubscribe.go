package agents

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
	"github.com/surehook/surehook/internal/sentinel"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
)

type mcpSubscribed struct {
	mcpResult
	ID             string             `json:"id"`
	RefreshBefore  apitypes.Timestamp `json:"refreshBefore"`
	Cursor         *string            `json:"cursor"`    // always null: there is no replay
	Truncated      bool               `json:"truncated"` // always false without cursors
	DeliveryStatus *mcpDeliveryStatus `json:"deliveryStatus,omitempty"`
}

type mcpDeliveryStatus struct {
	Active         bool                `json:"active"`
	LastDeliveryAt apitypes.Timestamp  `json:"lastDeliveryAt"`
	LastError      apitypes.NullString `json:"lastError"`
	FailedSince    *apitypes.Timestamp `json:"failedSince,omitempty"`
}

// findSubscription derives the ID of the subscription that a call means, and reads it if it exists.
func (s *Service) findSubscription(ctx context.Context, who subscriber, p *mcpParams) (r engineparts.SubscribeRequest, err error) {
	if p.Name == "" {
		return r, mcpevents.Invalid("name is required")
	}
	if mode := p.Delivery.Mode; mode != "" && mode != "webhook" {
		return r, mcpevents.UnsupportedMode(mode)
	}
	if r.URL, err = s.parts.Subscriptions.CanonicalURL(p.Delivery.URL); err != nil {
		return r, err
	}
	arguments, err := p.canonicalArguments()
	if err != nil {
		return r, err
	}
	r.Subscription = mcpevents.Subscription{Subscriber: who.Subscriber, ID: who.SubscriptionID(r.URL, p.Name, arguments),
		Dialect: p.dialect, Event: p.Name, Granted: slices.Contains(who.access.RestrictedTypes, p.Name)}
	r.By = who.actor()
	r.Existing, err = s.store.FindSubscription(ctx, who.Tenant, who.Partner, r.ID)
	return r, err
}

func (s *Service) unsubscribe(ctx context.Context, who subscriber, p *mcpParams) (*mcpResult, error) {
	r, err := s.findSubscription(ctx, who, p)
	if err != nil {
		return nil, err
	}
	ended, err := s.endExisting(ctx, &r, nil)
	if err != nil {
		return nil, err
	}
	if !ended && p.dialect == mcpevents.SEP {
		return nil, mcpevents.NoSubscription()
	}
	return &mcpComplete, nil
}

// endExisting deletes the subscription that a call means, and reports whether it was live.
func (s *Service) endExisting(ctx context.Context, r *engineparts.SubscribeRequest, cause *mcpevents.Error) (bool, error) {
	if r.Existing == nil {
		return false, nil
	}
	n, err := s.parts.Subscriptions.End(ctx, []*surehook.Endpoint{r.Existing}, cause, r.By)
	return n > 0, err
}

// endIfRefused returns err, after ending the subscription if err refuses the subscriber.
func (s *Service) endIfRefused(ctx context.Context, r *engineparts.SubscribeRequest, err error) error {
	refusal, ok := errors.AsType[*mcpevents.Error](err)
	if !ok {
		return err
	}
	_, endErr := s.endExisting(ctx, r, refusal)
	return cmp.Or(endErr, err)
}

func (s *Service) subscribe(ctx context.Context, who subscriber, p *mcpParams) (*mcpSubscribed, error) {
	r, err := s.findSubscription(ctx, who, p)
	if err != nil {
		return nil, err
	}
	if r.TTL, err = p.ttl(cmp.Or(s.limits.SubscriptionTTL, access.DefaultMaxSubscriptionTTL)); err != nil {
		return nil, err
	}
	provider, err := s.authorizeSubscription(ctx, who, p, &r)
	if err != nil {
		return nil, s.endIfRefused(ctx, &r, err)
	}
	r.Secret = p.Delivery.Secret
	r.Limit = s.limits.UserSubscriptions
	pending := &pendingSubscription{service: s, who: who, subscription: r.Subscription}
	r.AllowChallenge = sync.OnceValue(func() error { return cmp.Or(s.limitChallenges(who), pending.begin(ctx)) })
	r.Watch = func(ep *surehook.Endpoint) (func(), error) {
		if err := pending.confirm(ctx); err != nil {
			return nil, err
		}
		pending.subscription.StoreIn(ep)
		return s.watchFor(ctx, who, provider, ep)
	}
	ep, created, err := s.parts.Subscriptions.Subscribe(ctx, r)
	if err != nil {
		return nil, err
	}
	result := &mcpSubscribed{mcpResult: mcpComplete, ID: r.ID, RefreshBefore: apitypes.Timestamp(ep.Sentinel.Until.At)}
	if !created {
		result.DeliveryStatus, err = s.mcpDeliveryStatus(ctx, ep)
		return result, err
	}
	// A revocation just before the commit could not find the subscription.
	ctx = context.WithoutCancel(ctx)
	r.Existing = ep
	return result, s.endIfRefused(ctx, &r, pending.confirm(ctx))
}

// authorizeSubscription completes r with the events that the subscriber asks for and may get.
// It returns their provider, or "" for a type of the catalog.
func (s *Service) authorizeSubscription(ctx context.Context, who subscriber, p *mcpParams, r *engineparts.SubscribeRequest) (string, error) {
	provider, err := s.providerOf(ctx, r)
	if err != nil {
		return "", err
	}
	r.Provided = provider != ""
	if err := s.requireEvent(ctx, who, r.Subscription); err != nil {
		return "", err
	}
	read := p.catalogSelection
	if r.Provided {
		read = p.githubSelection
	}
	asked, err := read()
	if err != nil {
		return "", err
	}
	if r.Provided && renews(r) && len(r.Existing.Sentinel.Match) > 0 {
		asked.subject = r.Existing.Sentinel.Match[0].Subject // the repository's current name
	}
	r.Allowed = distinct(who.access.Subjects)
	r.Subjects, r.Identities, err = who.access.narrow(asked)
	return provider, err
}

func renews(r *engineparts.SubscribeRequest) bool {
	return r.Existing != nil && r.Existing.Sentinel.Status != surehook.SentinelExpired
}

// providerOf keeps a live subscription's provider, so that a provider's outage does not end it.
func (s *Service) providerOf(ctx context.Context, r *engineparts.SubscribeRequest) (string, error) {
	if !renews(r) {
		offers, err := s.sentinels.Offers(ctx, r.Subscriber.Tenant, r.Subscriber.Partner, r.Event)
		return offers[r.Event].Provider, err
	}
	if mcpevents.Of(r.Existing).Provided {
		return r.Existing.Sentinel.Provider, nil
	}
	return "", nil
}

// requireEvent reads the store only before it refuses, so that a renewal costs no read of the catalog.
func (s *Service) requireEvent(ctx context.Context, who subscriber, sub mcpevents.Subscription) error {
	cached, err := s.types.Current(ctx)
	if err != nil {
		return err
	}
	if who.mayGet(mcpCatalog{byName: cached.ByName, snapshot: cached}, sub.Event, sub.Provided) {
		return nil
	}
	stored, err := s.storedCatalog(ctx)
	if err != nil {
		return err
	}
	if !who.mayGet(stored, sub.Event, sub.Provided) {
		return mcpevents.NoEvent()
	}
	return nil
}

// watchFor starts the provider's watch, which replaces a repository's former name with its current one.
func (s *Service) watchFor(ctx context.Context, who subscriber, provider string, ep *surehook.Endpoint) (abandon func(), err error) {
	abandon, err = s.sentinels.WatchFor(ctx, provider, ep)
	if err != nil {
		return nil, watchError(err)
	}
	if !slices.ContainsFunc(ep.Sentinel.Match, func(c surehook.Clause) bool { return who.access.allowsSubject(c.Subject) }) {
		abandon()
		return nil, errSubjectForbidden
	}
	return abandon, nil
}

func watchError(err error) error {
	if surehook.CodeOf(err) != sentinel.ProviderCreateFailed {
		return err
	}
	cause := errors.Unwrap(err)
	if surehook.CodeOf(cause) == surehook.Unavailable {
		return cause
	}
	return mcpevents.Invalid("cannot watch this subject: %s", cause)
}

// limitChallenges returns a rate limit's refusal in the form of MCP Events.
func (s *Service) limitChallenges(who subscriber) error {
	perMinute, err := s.gate.LimitChallenge(access.Account{Key: who.ID()}, who.account())
	limited, ok := errors.AsType[*access.RateLimitError](err)
	if !ok {
		return err
	}
	refusal := mcpevents.Exhausted("verification", perMinute, limited.Error()) // clients retry after this limit only
	refusal.Data["retryAfterMs"] = (time.Duration(limited.RetryAfter) * time.Second).Milliseconds()
	return refusal
}

func (s *Service) mcpDeliveryStatus(ctx context.Context, ep *surehook.Endpoint) (*mcpDeliveryStatus, error) {
	status := &mcpDeliveryStatus{Active: ep.Sentinel.Status == surehook.SentinelActive && !s.e.Held(ep), LastDeliveryAt: apitypes.Timestamp(ep.Health.LastSuccessAt)}
	// An event that was too large to send does not count as a failure of the callback.
	if ep.Health.ConsecutiveFailures == 0 && !ep.Sentinel.LastEventAt.After(ep.Health.LastSuccessAt) {
		return status, nil
	}
	if since := ep.Health.FirstFailureAt; !since.IsZero() {
		status.FailedSince = new(apitypes.Timestamp(since))
	}
	latest, err := s.store.LatestAttempts(ctx, []int64{ep.Key})
	if last, found := latest[ep.Key]; found && last.Status != surehook.AttemptSucceeded {
		status.LastError = apitypes.NullString(mcpevents.Reason(last.Code, last.HTTPStatus))
	}
	return status, err
}
