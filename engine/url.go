package engine

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/endpoint"
)

// CheckURL tells whether an endpoint with this URL could be made, and gives its
// canonical form.
func (e *Engine) CheckURL(ctx context.Context, url string) (canonical string, err error) {
	ep := &surehook.Endpoint{URL: url}
	err = endpoint.CheckURL(ctx, e.client, ep)
	return ep.URL, err
}
