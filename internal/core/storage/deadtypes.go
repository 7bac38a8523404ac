package storage

import "context"

type deadTypesKey struct{}

// WithDeadTypes returns a context for surehook.Queue's End and Expire, which reaches a built-in
// store through any wrapper. The store adds the deliveries that it has ended to byType, by
// event type. It leaves out those whose type it cannot read.
func WithDeadTypes(ctx context.Context, byType map[string]int) context.Context {
	return context.WithValue(ctx, deadTypesKey{}, byType)
}

// DeadTypes returns the map of WithDeadTypes, or nil.
func DeadTypes(ctx context.Context) map[string]int {
	byType, _ := ctx.Value(deadTypesKey{}).(map[string]int)
	return byType
}
