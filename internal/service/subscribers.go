package service

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/paging"
)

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
