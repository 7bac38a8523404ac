package mcp

import (
	"context"
	"errors"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"
)

// allowInitializeAfterDiscovery answers server/discover in a temporary session, because the SDK
// refuses initialize in a session that has had it. Vercel's client sends both on one
// connection if this process takes more than a second to start.
func allowInitializeAfterDiscovery(server *sdk.Server) {
	server.AddReceivingMiddleware(func(next sdk.MethodHandler) sdk.MethodHandler {
		return func(ctx context.Context, method string, r sdk.Request) (sdk.Result, error) {
			discovery, ok := r.(*sdk.ServerRequest[*sdk.DiscoverParams])
			if !ok {
				return next(ctx, method, r)
			}
			transport, _ := sdk.NewInMemoryTransports()
			temporary, err := server.Connect(ctx, transport, nil)
			if err != nil {
				return nil, err
			}
			discovery.Session = temporary
			result, err := next(ctx, method, discovery)
			return result, errors.Join(err, temporary.Close())
		}
	})
}
