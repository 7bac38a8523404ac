package localgh

import (
	"context"
	"sync"
	"time"

	"github.com/surehook/surehook/internal/sentinel"
)

var _ sentinel.Offerer = (*Provider)(nil)

// readinessAge limits how often listing event types runs gh.
const readinessAge = 10 * time.Second

type recentReadiness struct {
	mu      sync.Mutex
	checked time.Time
	ready   bool
}

// Offers implements sentinel.Offerer. Only the platform may use the operator's GitHub account.
func (p *Provider) Offers(ctx context.Context, tenant, partner string) (bool, error) {
	if tenant != "" || partner != "" {
		return false, nil
	}
	recent := &p.readiness
	recent.mu.Lock()
	defer recent.mu.Unlock()
	if time.Since(recent.checked) > readinessAge {
		recent.ready = p.ready(context.WithoutCancel(ctx)) == nil // other callers share the result
		recent.checked = time.Now()
	}
	return recent.ready, nil
}
