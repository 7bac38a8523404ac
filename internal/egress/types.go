// Package egress declares the resolver type that package engine exposes. Its import
// path is part of the released API. The HTTP client is internal/core/egress.
package egress

import (
	"context"
	"net/netip"
)

// Resolver looks up one address family of a fully qualified name. *net.Resolver implements it.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}
