package migration

import (
	"log/slog"

	"golang.org/x/sync/semaphore"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/catalog"
	"github.com/surehook/surehook/internal/service/customprofiles"
	"github.com/surehook/surehook/internal/service/eventtypes"
)

// Service has the use cases of apply, import, export and comparison.
type Service struct {
	e          *engine.Engine
	store      serviceStore
	parts      *engineparts.Common
	gate       *access.Gate
	policy     *access.Policy
	types      *catalog.Catalog
	eventTypes *eventtypes.Service
	profiles   *customprofiles.Service
	log        *slog.Logger

	// Each admits one call at a time on this node.
	applying  *semaphore.Weighted
	importing *semaphore.Weighted
}

type serviceStore interface {
	storage.EndpointBatches
	storage.Endpoints
	storage.Profiles
}

// New returns a Service.
func New(e *engine.Engine, gate *access.Gate, policy *access.Policy, types *catalog.Catalog,
	eventTypes *eventtypes.Service, profiles *customprofiles.Service, log *slog.Logger) *Service {
	return &Service{e: e, store: engineparts.Of(e).Store, parts: &engineparts.Of(e).Common, gate: gate,
		policy: policy, types: types, eventTypes: eventTypes, profiles: profiles, applying: semaphore.NewWeighted(1),
		importing: semaphore.NewWeighted(1), log: log}
}
