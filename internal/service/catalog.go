package service

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/catalog"
	"github.com/surehook/surehook/internal/service/paging"
)

// newCatalog returns the event types that all parts share.
func newCatalog(e *engine.Engine, now func() time.Time, changed access.Changed) *catalog.Catalog {
	caps := engineparts.Of(e).Capabilities
	return catalog.New(catalog.Options{
		Cache:    engineparts.Of(e).EventTypes,
		Store:    e.Store(),
		Types:    caps.Types,
		Payloads: caps.Payloads,
		EachEndpoint: func(ctx context.Context, visit func(*surehook.Endpoint)) error {
			return eachSubscriber(ctx, e.Store(), caps.Now(now), visit)
		},
		CheckPermission: access.CheckPermission,
		Changed:         func(ctx context.Context) { changed(ctx, "") },
	})
}

// eachSubscriber visits the endpoints, and the sentinels and MCP subscriptions that have not ended.
func eachSubscriber(ctx context.Context, store surehook.Endpoints, now time.Time, visit func(*surehook.Endpoint)) error {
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
