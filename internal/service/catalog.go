package service

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/catalog"
	"github.com/surehook/surehook/internal/service/paging"
)

// newCatalog returns the event types that all parts share.
func newCatalog(e *engine.Engine, now func() time.Time, changed access.Changed) *catalog.Catalog {
	store := engineparts.Of(e).Store
	return catalog.New(catalog.Options{
		Cache:    engineparts.Of(e).EventTypes,
		Store:    engineparts.Of(e).Store,
		Types:    store,
		Payloads: store,
		EachEndpoint: func(ctx context.Context, visit func(*surehook.Endpoint)) error {
			return eachSubscriber(ctx, engineparts.Of(e).Store, storage.Now(store, now), visit)
		},
		CheckPermission: access.CheckPermission,
		Changed:         func(ctx context.Context) { changed(ctx, "") },
	})
}

// eachSubscriber visits the endpoints, and the sentinels and MCP subscriptions that have not ended.
func eachSubscriber(ctx context.Context, store storage.Endpoints, now time.Time, visit func(*surehook.Endpoint)) error {
	return paging.EachEndpoint(ctx, store, surehook.AnyKind, func(ep *surehook.Endpoint) {
		if ep.Sentinel == nil || !sentinelEnded(ep.Sentinel, now) {
			visit(ep)
		}
	})
}

// sentinelEnded does not wait for the job that records a sentinel's expiry.
func sentinelEnded(n *surehook.Sentinel, now time.Time) bool {
	if n.Until.Kind == surehook.UntilAt && !n.Until.At.After(now) {
		return true
	}
	return !n.EndedAt.IsZero()
}
