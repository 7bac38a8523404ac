package pull

import (
	"context"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
)

// Service has the use cases of inboxes.
type Service struct {
	e      *engine.Engine
	store  serviceStore
	gate   *access.Gate
	policy *access.Policy
	auth   *access.Authenticator

	closing context.Context // ends when waiting requests must return
	close   context.CancelFunc
}

type serviceStore interface {
	storage.Inboxes
	storage.PullSessions
}

// New returns a Service.
func New(e *engine.Engine, gate *access.Gate, policy *access.Policy, auth *access.Authenticator) *Service {
	s := &Service{e: e, store: engineparts.Of(e).Store, gate: gate, policy: policy, auth: auth}
	s.closing, s.close = context.WithCancel(context.Background())
	return s
}
