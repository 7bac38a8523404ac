package history

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
)

const (
	// maxFoundEvents limits the result of FindEvents.
	maxFoundEvents = 20
	// maxSharingTenants is how many tenants with the same event ID FindEvents considers.
	maxSharingTenants = 10_000
)

// FindEventsRequest is the input of FindEvents.
type FindEventsRequest struct {
	ID       string `query:"id" maxLength:"512"` // an event's ID, alias or Svix eventId, or a dead letter's ID
	TenantID string `query:"tenant_id"`
}

// FoundEvents is the result of FindEvents.
type FoundEvents struct {
	Items []EventView // newest first, without data
	More  bool        // other tenants have the ID too
}

// FindEvents returns the events that have an ID of any kind. Several tenants may use the same one.
func (s *Service) FindEvents(ctx context.Context, c *access.Principal, in FindEventsRequest) (*FoundEvents, error) {
	if err := s.gate.Begin(c, operation.FindEvents, &in); err != nil {
		return nil, err
	}
	tenant, err := c.Scope(in.TenantID)
	if err != nil {
		return nil, err
	}
	l := eventLookup{s: s, caller: c, id: in.ID, tenant: tenant, found: map[int64]*surehook.Event{}}
	for _, lookUp := range []func(context.Context) error{l.byID, l.byAlias, l.byUID, l.byDeadLetter} {
		if err := lookUp(ctx); err != nil {
			return nil, err
		}
	}
	keys := slices.SortedFunc(maps.Keys(l.found), func(a, b int64) int { return cmp.Compare(b, a) })
	out := &FoundEvents{More: len(keys) > maxFoundEvents}
	keys = keys[:min(len(keys), maxFoundEvents)]
	fates, err := s.fates(ctx, c, apitypes.MapSlice(keys, func(key int64) *surehook.Event { return l.found[key] }))
	if err != nil {
		return nil, err
	}
	if err := s.addPendingCauses(ctx, c, fates); err != nil {
		return nil, err
	}
	for _, key := range keys {
		v := s.viewEvent(c, l.found[key])
		v.Deliveries = fates[key]
		out.Items = append(out.Items, v)
	}
	return out, nil
}

// eventLookup collects the events that one ID leads to.
type eventLookup struct {
	s      *Service
	caller *access.Principal
	id     string
	tenant string // empty: every tenant that the caller sees
	found  map[int64]*surehook.Event
}

// add takes the result of a read, and keeps the event if it is in scope.
func (l eventLookup) add(ev *surehook.Event, err error) error {
	if err != nil {
		return storage.IgnoreNotFound(err)
	}
	inTenant := l.tenant == "" || l.tenant == ev.Tenant
	if inTenant && l.caller.SeesEvent(ev, l.s.policy.StoreNow()) {
		ev.Data = nil
		ev.Headers = nil
		l.found[ev.Key] = ev
	}
	return nil
}

func (l eventLookup) byID(ctx context.Context) error {
	if l.tenant != "" {
		return l.add(storage.AllowDamaged(l.s.store.Event(ctx, &l.tenant, l.id)))
	}
	tenants, err := l.s.store.EventTenants(ctx, l.id, maxSharingTenants)
	if err != nil {
		return err
	}
	for _, tenant := range tenants {
		if len(l.found) > maxFoundEvents {
			break
		}
		if !l.caller.Sees(tenant) {
			continue
		}
		if err := l.add(storage.AllowDamaged(l.s.store.Event(ctx, &tenant, l.id))); err != nil {
			return err
		}
	}
	return nil
}

// byAlias finds the webhook-id that partner and platform endpoints receive. Tenants have no aliases.
func (l eventLookup) byAlias(ctx context.Context) error {
	if l.caller.Tenant() != "" {
		return nil
	}
	return l.add(storage.AllowDamaged(l.s.store.Event(ctx, nil, l.id)))
}

func (l eventLookup) byUID(ctx context.Context) error {
	log := l.s.store
	if l.tenant != "" {
		key, err := log.KeyHolder(ctx, messagelog.UIDKey(l.tenant, l.id))
		if err != nil {
			return storage.IgnoreNotFound(err)
		}
		return l.add(storage.AllowDamaged(l.s.store.EventByKey(ctx, key)))
	}
	keys, err := log.UIDHolders(ctx, l.caller.Partner(), l.id, maxFoundEvents+1)
	if err != nil {
		return err
	}
	for _, key := range keys {
		if err := l.add(storage.AllowDamaged(l.s.store.EventByKey(ctx, key))); err != nil {
			return err
		}
	}
	return nil
}

func (l eventLookup) byDeadLetter(ctx context.Context) error {
	if deadKey(l.id) == 0 {
		return nil
	}
	letter, err := l.s.policy.DeadLetter(ctx, l.caller, deadKey(l.id))
	if err != nil {
		return storage.IgnoreNotFound(err)
	}
	return l.add(storage.AllowDamaged(l.s.store.EventByKey(ctx, letter.EventKey)))
}
