// Package svix holds the use cases of the Svix API: applications, their endpoints and
// messages, versioned event types and background tasks. They follow the rules of package
// service, which also authenticates Svix's tokens, because the portal accepts them too.
package svix

import (
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/idempotency"
)

// Service implements the Svix use cases. It has no state of its own.
type Service struct {
	core    *service.Service
	shared  service.Shared
	gate    *access.Gate
	policy  *access.Policy
	issuer  *access.Issuer
	saved   *idempotency.Results
	reading *semaphore.Weighted
	e       *engine.Engine
	store   surehook.Store
	caps    *storage.Capabilities
	now     func() time.Time
}

// New returns the use cases over a node's service.
func New(core *service.Service) *Service {
	shared := service.SharedOf(core)
	e := shared.Engine()
	return &Service{core: core, shared: shared, gate: shared.Gate(), policy: shared.Policy(), issuer: shared.Issuer(), saved: core.Saved, reading: shared.Reading(), e: e, store: e.Store(), caps: engineparts.Of(e).Capabilities, now: shared.Now}
}
