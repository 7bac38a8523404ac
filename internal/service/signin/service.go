package signin

import (
	"time"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
)

// Service has the use cases of portal links.
type Service struct {
	e      *engine.Engine
	store  storage.Sessions
	gate   *access.Gate
	policy *access.Policy
	now    func() time.Time
	portal string // the URL that a link opens
}

// New returns a Service.
func New(e *engine.Engine, gate *access.Gate, policy *access.Policy, now func() time.Time, portal string) *Service {
	return &Service{e: e, store: engineparts.Of(e).Store, gate: gate, policy: policy, now: now, portal: portal}
}
