package engine

import (
	"context"

	"github.com/surehook/surehook"
)

// DestinationTypes returns the types that endpoints of a scope may use.
func (e *Engine) DestinationTypes(scope surehook.Scope) []surehook.DestinationType {
	return e.destinations.Types(scope)
}

// ExternalID returns the external ID that the IAM roles of a tenant or a partner must
// require. With neither, it returns the platform's. It differs only while the master key is lost.
func (e *Engine) ExternalID(ctx context.Context, tenant, partner string) (string, error) {
	return e.destinations.ExternalID(ctx, tenant, partner)
}

// AWSPrincipal returns the ARN that the trust policy of a destination's role must name.
// It is empty if the server has no usable AWS identity, and so cannot assume roles.
func (e *Engine) AWSPrincipal(ctx context.Context) string { return e.aws.Principal(ctx) }
