package eventtypes

import (
	"time"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/catalog"
)

// Service has the use cases of event types.
type Service struct {
	store  storage.Activity
	parts  *engineparts.Common
	gate   *access.Gate
	policy *access.Policy
	types  *catalog.Catalog
	now    func() time.Time
}

// New returns a Service.
func New(e *engine.Engine, gate *access.Gate, policy *access.Policy, types *catalog.Catalog, now func() time.Time) *Service {
	return &Service{store: engineparts.Of(e).Store, parts: &engineparts.Of(e).Common, gate: gate, policy: policy, types: types,
		now: now}
}
