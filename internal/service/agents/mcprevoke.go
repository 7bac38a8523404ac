package agents

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
	"github.com/surehook/surehook/internal/service/access"
)

// This file ends the MCP subscriptions whose subscribers have lost access, or whose type has
// had a breaking change.

var (
	errUserRevoked   = mcpevents.Forbidden("the user's subscriptions were ended")
	errKeyRevoked    = mcpevents.Forbidden("the API key that authorized the subscription has lost its access")
	errEventHidden   = mcpevents.NoEvent()
	errSchemaChanged = mcpevents.SchemaChanged()
)

// AccessChanged follows a change of a key, a type or a tenant's partner, so that no event
// published after the response reaches a subscription that has lost access. An empty tenant
// means all. After a failure or a crash, the engine's periodic check ends them.
func (s *Service) AccessChanged(ctx context.Context, tenant string) {
	if err := s.endLostSubscriptions(context.WithoutCancel(ctx), tenant); err != nil {
		s.log.Warn("cannot check the access of MCP subscriptions; retrying", "error", err)
	}
}

func (s *Service) endLostSubscriptions(ctx context.Context, tenant string) error {
	// The subscriptions are read first, so that their keys and types cannot be newer than the rights.
	endpoints, err := s.parts.Subscriptions.List(ctx, func(ep *surehook.Endpoint) bool { return tenant == "" || ep.Tenant == tenant })
	if err != nil || len(endpoints) == 0 {
		return err
	}
	keys := map[string]bool{}
	types := map[string]bool{}
	for _, ep := range endpoints {
		sub := mcpevents.Of(ep)
		keys[sub.Subscriber.Key] = true
		types[sub.Event] = true
	}
	rights, err := s.readRights(ctx, slices.Collect(maps.Keys(keys)), slices.Collect(maps.Keys(types)))
	if err != nil {
		return err
	}
	lost := map[*mcpevents.Error][]*surehook.Endpoint{}
	for _, ep := range endpoints {
		if len(ep.Damaged) > 0 {
			continue // its deliveries are held
		}
		if cause := rights.refusal(mcpevents.Of(ep)); cause != nil {
			lost[cause] = append(lost[cause], ep)
		}
	}
	for cause, ending := range lost {
		_, endErr := s.parts.Subscriptions.End(ctx, ending, cause, engineparts.Actor{})
		err = errors.Join(err, endErr)
	}
	return err
}

// storedRights is the current state of everything that a subscription's access depends on.
type storedRights struct {
	types     mcpCatalog
	keys      map[string]access.Rights // by the IDs of valid keys
	revisions map[string]string        // of the types' schemas
}

func (s *Service) readRights(ctx context.Context, keyIDs, types []string) (rights storedRights, err error) {
	if rights.keys, err = s.policy.KeyRights(ctx, keyIDs); err != nil {
		return rights, err
	}
	if rights.revisions, err = s.store.SchemaRevisions(ctx, types); err != nil {
		return rights, err
	}
	rights.types, err = s.storedCatalog(ctx)
	return rights, err
}

// refusal returns why a subscription must end, or nil.
func (r storedRights) refusal(sub mcpevents.Subscription) *mcpevents.Error {
	who := subscriber{Subscriber: sub.Subscriber, rights: r.keys[sub.Subscriber.Key]}
	if sub.Granted {
		who.access.RestrictedTypes = []string{sub.Event}
	}
	switch {
	case who.rights == nil:
		return errKeyRevoked
	case who.forwarded() && !who.rights.Sees(who.Tenant):
		return errKeyRevoked
	case !who.mayGet(r.types, sub.Event, sub.Provided):
		return errEventHidden
	case r.schemaChanged(sub):
		return errSchemaChanged
	}
	return nil
}

func (r storedRights) schemaChanged(sub mcpevents.Subscription) bool {
	if sub.Provided { // its schema is the provider's
		return false
	}
	current, ok := r.revisions[sub.Event]
	return ok && current != sub.SchemaRevision
}

func (s *Service) refuseSuspended(ctx context.Context, who subscriber) error {
	if who.Tenant == "" {
		return nil
	}
	suspended, err := s.e.TenantSuspended(ctx, who.Tenant)
	if suspended {
		return mcpevents.Forbidden(access.ErrTenantSuspended.Error())
	}
	return err
}

// revocationSetting names the setting that gets a new value whenever a forwarder ends the user's
// subscriptions. A tenant's users share 256 of them, so that their number is bounded.
func (who subscriber) revocationSetting() string {
	return "mcp_revocation:" + who.ID()[:2] + ":" + who.Tenant
}

func (s *Service) markRevocation(ctx context.Context, who subscriber) error {
	_, err := s.store.PutSetting(ctx, who.revocationSetting(), []byte(rand.Text()), true)
	return err
}

// pendingSubscription notices if access ends or the schema breaks while a new subscription waits
// for its challenge, whose length the subscriber controls.
type pendingSubscription struct {
	service      *Service
	who          subscriber
	subscription mcpevents.Subscription
	revocation   string // before the challenge
}

func (p *pendingSubscription) latestRevocation(ctx context.Context) (string, error) {
	value, err := p.service.store.Setting(ctx, p.who.revocationSetting())
	return string(value), storage.IgnoreNotFound(err)
}

func (p *pendingSubscription) begin(ctx context.Context) error {
	revisions, err := p.service.store.SchemaRevisions(ctx, []string{p.subscription.Event})
	if err != nil {
		return err
	}
	p.subscription.SchemaRevision = revisions[p.subscription.Event]
	p.revocation, err = p.latestRevocation(ctx)
	return err
}

func (p *pendingSubscription) confirm(ctx context.Context) error {
	latest, err := p.latestRevocation(ctx)
	if err != nil {
		return err
	}
	if latest != p.revocation {
		// It may have been another user. The forwarder decides again when the client retries.
		return &mcpevents.Error{Code: mcpevents.CodeTemporary, Message: "access may have changed during the verification; try again"}
	}
	rights, err := p.service.readRights(ctx, []string{p.who.Key}, []string{p.subscription.Event})
	if err != nil {
		return err
	}
	if cause := rights.refusal(p.subscription); cause != nil {
		return cause
	}
	return p.service.refuseSuspended(ctx, p.who)
}
