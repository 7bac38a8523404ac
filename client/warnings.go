package client

import (
	"context"
	"net/http"
)

type warningsKey struct{}

// WithWarnings returns a context in which calls that have no result, such as
// [Client.DeleteEventType], pass the server's warnings to report before they return.
func WithWarnings(ctx context.Context, report func(warning string)) context.Context {
	return context.WithValue(ctx, warningsKey{}, report)
}

func reportWarnings(ctx context.Context, h http.Header) {
	report, _ := ctx.Value(warningsKey{}).(func(string))
	if report == nil {
		return
	}
	for _, warning := range h.Values("Surehook-Warning") {
		report(warning)
	}
}
