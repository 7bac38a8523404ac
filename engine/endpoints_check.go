package engine

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/lifecycle"
	"github.com/surehook/surehook/internal/core/egress"
)

const connectionCheckTimeout = 15 * time.Second

// connectionChecker implements engineparts.Common.CheckConnections.
type connectionChecker struct {
	client *egress.Client
	sender *request.Sender
	gate   *lifecycle.Gate
}

func (cc connectionChecker) check(ctx context.Context, ep *surehook.Endpoint) (checks []egress.ConnectionCheck, unchecked int, err error) {
	if ep.Pulled() {
		return nil, 0, surehook.Errorf(surehook.Conflict, "a pull endpoint has no URL to check")
	}
	ctx, leave, err := cc.gate.EnterCancelable(ctx)
	if err != nil {
		return nil, 0, err
	}
	defer leave()
	route := cc.sender.Compile(ep, connectionCheckTimeout)
	if code, reason := route.Failure(); code != surehook.OK {
		return []egress.ConnectionCheck{{Code: code, Err: reason}}, 0, nil
	}
	checks, unchecked = cc.client.CheckConnections(ctx, route.ConnectionSettings())
	if err := ctx.Err(); err != nil { // the failures would not be the receiver's
		return nil, 0, surehook.Errorf(surehook.Stopping, "the check was interrupted; try again").WithCause(err)
	}
	return checks, unchecked, nil
}
