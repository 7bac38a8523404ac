package auth

import (
	"context"
	"errors"
	"time"

	"github.com/surehook/surehook/internal/core/egress"
)

// requestError is a request for a token or for AWS credentials that got no usable response.
type requestError struct {
	text    string
	suspect *egress.Dependency // see egress.Result
}

func (e *requestError) Error() string { return e.text }

// suspectOf returns the operator's dependency that may have caused err, or nil.
func suspectOf(err error) *egress.Dependency {
	if failed, ok := errors.AsType[*requestError](err); ok {
		return failed.suspect
	}
	return nil
}

// connectTimeout is the ConnectTimeout of such a request. It ends before the attempts that
// wait for the same token do, so that they learn the cause.
func connectTimeout(ctx context.Context) time.Duration {
	deadline, ok := ctx.Deadline()
	if !ok {
		return egress.ShortConnectTimeout
	}
	return min(egress.ShortConnectTimeout, time.Until(deadline)*3/4)
}
