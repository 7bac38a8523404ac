package engine

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/endpoint"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
	"github.com/surehook/surehook/profile"
	"github.com/surehook/surehook/signing"
)

// subscribeTries allows for a lapsed subscription, and for concurrent calls that create or delete it.
const subscribeTries = 5

// subscriptions implements engineparts.Subscriptions.
type subscriptions struct {
	sentinels *sentinels
	store     storage.Subscriptions
	reload    func(context.Context) error
	storeNow  func() time.Time
	wakeCheck func()

	check atomic.Pointer[func(context.Context) error]
}

func (su *subscriptions) CanonicalURL(raw string) (string, error) {
	target, err := su.sentinels.challenger.client.ParseURL(raw)
	if refused, ok := errors.AsType[*ChallengeError](urlReason(err)); ok {
		return "", mcpevents.Invalid("delivery.url: %s", refused.Detail)
	}
	if err != nil {
		return "", err
	}
	return target.URL(), nil
}

func (su *subscriptions) Subscribe(ctx context.Context, r engineparts.SubscribeRequest) (ep *surehook.Endpoint, created bool, err error) {
	secret, err := signing.ParseSecret(r.Secret)
	if err != nil {
		return nil, false, mcpevents.Invalid("delivery.secret must be whsec_ followed by 24 to 64 bytes in base64")
	}
	for range subscribeTries {
		created = r.Existing == nil
		if created {
			ep, err = su.create(ctx, &r, secret)
		} else {
			ep, err = su.renew(ctx, &r, secret)
		}
		if err != nil || ep != nil {
			return ep, created, err
		}
		if r.Existing, err = su.store.FindSubscription(ctx, r.Subscriber.Tenant, r.Subscriber.Partner, r.ID); err != nil {
			return nil, false, err
		}
	}
	return nil, false, surehook.Errorf(surehook.Unavailable, "other calls keep changing the subscription; try again")
}

// create returns nil if another call has created the subscription first.
func (su *subscriptions) create(ctx context.Context, r *engineparts.SubscribeRequest, secret signing.Secret) (*surehook.Endpoint, error) {
	sn := su.sentinels
	ep := sn.build(sn.newID("sen"), Webhook{Tenant: r.Subscriber.Tenant, Partner: r.Subscriber.Partner, URL: r.URL})
	ep.Sentinel = &surehook.Sentinel{ID: ep.ID, Status: surehook.SentinelActive, Principal: r.Subscriber.Key, Match: subscribedClauses(r)}
	applyTerms(r, ep)
	if err := sn.checkRoom(ep); err != nil {
		return nil, mcpevents.Exhausted("tenant_subscriptions", sn.maxSentinels, err.Error())
	}
	if err := su.verify(ctx, r, ep); err != nil {
		return nil, err
	}
	if err := sn.secrets.Set(ep, secret.Bytes()); err != nil {
		return nil, err
	}
	abandon, err := r.Watch(ep)
	if err != nil {
		return nil, err
	}
	ep.Sentinel.Until = surehook.Until{Kind: surehook.UntilAt, At: su.expiry(r)}
	var created bool
	err = sn.config.Change(func() (err error) {
		created, err = su.store.CreateSubscription(ctx, ep, r.Limit, sn.audit(Actor(r.By), "sentinel.create", ep.ID, ep.Tenant, ""))
		return err
	})
	if created {
		return ep, nil
	}
	abandon()
	if surehook.CodeOf(err) == surehook.LimitReached {
		return nil, mcpevents.Exhausted("subscriptions", r.Limit, err.Error())
	}
	return nil, err
}

// renew returns nil if the subscription has ended, after deleting its sentinel to free the ID.
func (su *subscriptions) renew(ctx context.Context, r *engineparts.SubscribeRequest, secret signing.Secret) (*surehook.Endpoint, error) {
	ep := r.Existing
	r.SchemaRevision = mcpevents.Of(ep).SchemaRevision // a client that renews has not read the schema again
	rotates := !su.sentinels.secrets.IsCurrent(ep, secret.Bytes())
	if rotates {
		if err := su.verify(ctx, r, ep); err != nil {
			return nil, err
		}
	}
	until := su.expiry(r)
	live, err := su.store.RenewSubscription(ctx, ep.Key, until)
	if err != nil {
		return nil, err
	}
	if !live {
		_, err := su.End(ctx, []*surehook.Endpoint{ep}, nil, r.By)
		return nil, err
	}
	// The nodes look for a later end when the known one has passed, but must be told of an earlier one.
	shortens := until.Before(ep.Sentinel.Until.At)
	if rotates || shortens || changesTerms(r, ep) {
		return su.update(ctx, r, rotates)
	}
	ep.Sentinel.Until.At = until
	return ep, nil
}

// update returns nil if the subscription was deleted meanwhile.
func (su *subscriptions) update(ctx context.Context, r *engineparts.SubscribeRequest, rotates bool) (*surehook.Endpoint, error) {
	sn := su.sentinels
	action := "sentinel.renew"
	if rotates {
		action = endpoint.ActionRotate
	}
	ep, err := sn.writer.Update(ctx, r.Existing.ID, func(ep *surehook.Endpoint) error {
		applyTerms(r, ep)
		if !rotates {
			return nil
		}
		if _, err := sn.secrets.Rotate(ep, r.Secret, profile.Sentinel.OverlapDefault); !errors.Is(err, endpoint.ErrHasSecret) {
			return err
		}
		return nil // a concurrent call has rotated it
	}, sn.audit(Actor(r.By), action, r.Existing.ID, "", ""))
	if surehook.CodeOf(err) == surehook.NotFound {
		return nil, nil
	}
	return ep, err
}

func (su *subscriptions) expiry(r *engineparts.SubscribeRequest) time.Time {
	return su.storeNow().Add(r.TTL).Truncate(time.Millisecond)
}

// live needs an endpoint from the store, because the index does not follow renewals.
func (su *subscriptions) live(ep *surehook.Endpoint) bool {
	return mcpevents.Is(ep) && ep.Sentinel.Status != surehook.SentinelExpired && ep.Sentinel.Until.At.After(su.storeNow())
}

// verify challenges the callback. Its error has only the category of a failure, so that a
// client cannot use it to examine other people's servers.
func (su *subscriptions) verify(ctx context.Context, r *engineparts.SubscribeRequest, ep *surehook.Endpoint) error {
	if err := r.AllowChallenge(); err != nil {
		return err
	}
	res, err := su.sentinels.challenger.verify(ctx, r.Subscriber.ID(), ep, r.Secret)
	refused, ok := errors.AsType[*ChallengeError](err)
	if !ok {
		return err
	}
	reason := refused.Reason
	if reason != ChallengeFailed {
		reason = mcpevents.Reason(res.Code, res.Status)
	}
	return &mcpevents.Error{Code: mcpevents.CodeCallback, Data: map[string]any{"reason": reason},
		Message: "the callback was not verified (" + reason + "); it must be public, and echo the challenge with a 2xx status"}
}

func subscribedClauses(r *engineparts.SubscribeRequest) []surehook.Clause {
	match := make([]surehook.Clause, len(r.Subjects))
	for i, subject := range r.Subjects {
		match[i] = surehook.Clause{Subject: subject, Types: []string{r.Event}}
	}
	return match
}

// applyTerms sets everything that a renewal can change, except the secret and the end.
func applyTerms(r *engineparts.SubscribeRequest, ep *surehook.Endpoint) {
	r.StoreIn(ep)
	ep.Subjects = r.Allowed
	ep.Identities = r.Identities
	if !r.Provided { // a provider rewrites the subject after a rename
		ep.Sentinel.Match = subscribedClauses(r)
	}
}

func changesTerms(r *engineparts.SubscribeRequest, ep *surehook.Endpoint) bool {
	if mcpevents.Of(ep) != r.Subscription || !slices.Equal(ep.Identities, r.Identities) || !slices.Equal(ep.Subjects, r.Allowed) {
		return true
	}
	return !r.Provided && !reflect.DeepEqual(ep.Sentinel.Match, subscribedClauses(r))
}
