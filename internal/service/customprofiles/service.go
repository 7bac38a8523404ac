package customprofiles

import (
	"time"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/catalog"
)

// Service has the use cases of custom profiles.
type Service struct {
	e              *engine.Engine
	parts          *engineparts.Common
	gate           *access.Gate
	types          *catalog.Catalog
	now            func() time.Time
	defaultProfile recentProfile
}

// New returns a Service.
func New(e *engine.Engine, gate *access.Gate, types *catalog.Catalog, now func() time.Time) *Service {
	return &Service{e: e, parts: &engineparts.Of(e).Common, gate: gate, types: types, now: now}
}
