package endpoints

import (
	"log/slog"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/catalog"
	"github.com/surehook/surehook/internal/service/customprofiles"
	"github.com/surehook/surehook/internal/service/eventtypes"
	"github.com/surehook/surehook/internal/service/idempotency"
)

// Service has the use cases of endpoints.
type Service struct {
	e          *engine.Engine
	store      serviceStore
	gate       *access.Gate
	policy     *access.Policy
	saved      *idempotency.Results
	types      *catalog.Catalog
	eventTypes *eventtypes.Service
	profiles   *customprofiles.Service
	log        *slog.Logger
}

type serviceStore interface {
	storage.AuditLog
	storage.Endpoints
	storage.History
	storage.Inboxes
	storage.PullSessions
}

// New returns a Service.
func New(e *engine.Engine, gate *access.Gate, policy *access.Policy, saved *idempotency.Results,
	types *catalog.Catalog, eventTypes *eventtypes.Service, profiles *customprofiles.Service, log *slog.Logger) *Service {
	return &Service{e: e, store: engineparts.Of(e).Store, gate: gate, policy: policy, saved: saved, types: types, eventTypes: eventTypes,
		profiles: profiles, log: log}
}
