package publish

import (
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/service/access"
)

// Service has the use cases of publishing.
type Service struct {
	e    *engine.Engine
	gate *access.Gate
}

// New returns a Service.
func New(e *engine.Engine, gate *access.Gate) *Service {
	return &Service{e: e, gate: gate}
}
