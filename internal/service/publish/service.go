package publish

import (
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/catalog"
)

// Service has the use cases of publishing.
type Service struct {
	e     *engine.Engine
	gate  *access.Gate
	types *catalog.Catalog
}

// New returns a Service.
func New(e *engine.Engine, gate *access.Gate, types *catalog.Catalog) *Service {
	return &Service{e: e, gate: gate, types: types}
}
