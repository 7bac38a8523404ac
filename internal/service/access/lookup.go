package access

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/catalog"
)

// Policy holds the rules of visibility that depend on stored data. It is for use cases that
// have admitted their caller. Its lookups report an object that the caller may not see as missing.
type Policy struct {
	e     *engine.Engine
	store policyStore
	parts *engineparts.Common
	types *catalog.Catalog
	now   func() time.Time
}

type policyStore interface {
	storage.Activity
	storage.DeadLetters
	storage.Endpoints
	storage.History
	storage.Optional
	storage.Replays
	storage.Subscriptions
}

// NewPolicy returns a Policy.
func NewPolicy(e *engine.Engine, types *catalog.Catalog, now func() time.Time) *Policy {
	parts := &engineparts.Of(e).Common
	return &Policy{e: e, store: parts.Store, parts: parts, types: types, now: now}
}

// Endpoint reads an endpoint that the caller may see.
func (p *Policy) Endpoint(ctx context.Context, c *Principal, id string) (*surehook.Endpoint, error) {
	ep, err := p.store.Endpoint(ctx, id)
	if surehook.CodeOf(err) == surehook.NotFound || err == nil && !c.SeesEndpoint(ep) {
		err = surehook.Errorf(surehook.NotFound, "no such endpoint")
	}
	return ep, err
}

// EndpointFilter is Endpoint for an optional webhook_id. Without an ID, it returns an
// endpoint whose key and tenant are zero, which select everything.
func (p *Policy) EndpointFilter(ctx context.Context, c *Principal, id string) (*surehook.Endpoint, error) {
	if id == "" {
		return &surehook.Endpoint{}, nil
	}
	return p.Endpoint(ctx, c, id)
}

// VisibleEndpoints returns a test for whether the caller may see an endpoint's deliveries, which outlast it. A tenant
// must not learn that platform endpoints get its events too. The test reads the store only for
// endpoints that the engine has not cached.
func (p *Policy) VisibleEndpoints(ctx context.Context, c *Principal) func(key int64, id string) bool {
	if c.IsPlatform() {
		return func(int64, string) bool { return true }
	}
	known := map[string]bool{}
	return func(key int64, id string) bool {
		if ep := p.e.Endpoint(key); ep != nil {
			return c.SeesEndpoint(ep)
		}
		v, ok := known[id]
		if !ok {
			found, _ := p.store.VisibleEndpoints(ctx, c.Viewer(), []string{id}) // an error hides the endpoint
			v = len(found) > 0
			known[id] = v
		}
		return v
	}
}

// Event reads an event that the caller may see. A damaged one has no data.
func (p *Policy) Event(ctx context.Context, c *Principal, in apitypes.ByEvent) (*surehook.Event, error) {
	tenant, err := c.Scope(in.TenantID)
	if err != nil {
		return nil, err
	}
	var of *string
	if tenant != "" {
		of = &tenant
	}
	ev, err := storage.AllowDamaged(p.store.Event(ctx, of, in.ID))
	if surehook.CodeOf(err) == surehook.NotFound && in.TenantID != "" && in.TenantID != tenant {
		ev, err = storage.AllowDamaged(p.store.Event(ctx, &in.TenantID, in.ID)) // it may be stored under the uid
	}
	if err == nil {
		storage.CheckJSON(ev)
	}
	if err == nil && !c.SeesEvent(ev, p.StoreNow()) {
		err = surehook.Errorf(surehook.NotFound, "no such event")
	}
	return ev, err
}

// Attempt reads an attempt that the caller may see. An endpoint of 0 means any.
func (p *Policy) Attempt(ctx context.Context, c *Principal, event, endpoint int64, id string) (*surehook.Attempt, error) {
	for page := (surehook.Page{Limit: 1000}); ; {
		rows, err := p.store.EventAttempts(ctx, event, endpoint, page)
		if err != nil {
			return nil, err
		}
		for i := range rows {
			if a := &rows[i]; a.ID == id && p.VisibleEndpoints(ctx, c)(a.EndpointKey, a.EndpointID) {
				return a, nil
			}
		}
		if len(rows) < page.Limit {
			return nil, surehook.Errorf(surehook.NotFound, "no such attempt")
		}
		page.Cursor = rows[len(rows)-1].Key
	}
}

// DeadLetter reads a dead letter that the caller may see.
func (p *Policy) DeadLetter(ctx context.Context, c *Principal, key int64) (*surehook.DeadLetter, error) {
	d, err := p.store.DeadLetter(ctx, key)
	if err != nil {
		return nil, err
	}
	if !c.SeesStatus(d.EventSchedule) || !p.VisibleEndpoints(ctx, c)(d.EndpointKey, d.EndpointID) {
		return nil, surehook.Errorf(surehook.NotFound, "no such dead letter")
	}
	return d, nil
}

// Replay reads a background replay that the caller may see.
func (p *Policy) Replay(ctx context.Context, c *Principal, id string) (*surehook.Replay, error) {
	r, err := p.store.GetReplay(ctx, id)
	if err == nil && !p.VisibleEndpoints(ctx, c)(r.EndpointKey, r.EndpointID) {
		err = surehook.Errorf(surehook.NotFound, "no such replay")
	}
	return r, err
}
