package engine

import (
	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch"
)

// SentRequest returns the request of attempt a for its event ev. Later changes to the
// endpoint do not affect the result. It returns nil if the attempt built no request or
// was recorded by a release that did not keep requests.
func SentRequest(a *surehook.Attempt, ev *surehook.Event) *surehook.SentRequest {
	return dispatch.SentRequest(a, ev)
}
