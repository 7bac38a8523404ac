package agents

import (
	"context"
	"log/slog"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/sentinel"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/catalog"
	"github.com/surehook/surehook/internal/service/idempotency"
)

// Service has the use cases of sentinels and MCP Events.
type Service struct {
	e         *engine.Engine
	store     serviceStore
	parts     *engineparts.Common
	gate      *access.Gate
	policy    *access.Policy
	saved     *idempotency.Results
	types     *catalog.Catalog
	log       *slog.Logger
	sentinels *sentinel.Service
	limits    access.RequestLimits
}

type serviceStore interface {
	storage.History
	storage.Settings
	storage.Subscriptions
}

// New returns a Service, and gives the engine its periodic check of the subscriptions' access.
func New(e *engine.Engine, gate *access.Gate, policy *access.Policy, saved *idempotency.Results,
	types *catalog.Catalog, log *slog.Logger, sentinels *sentinel.Service, limits access.RequestLimits) *Service {
	s := &Service{e: e, store: engineparts.Of(e).Store, parts: &engineparts.Of(e).Common, gate: gate,
		policy: policy, saved: saved, types: types, log: log, sentinels: sentinels, limits: limits}
	s.parts.Subscriptions.CheckAccessWith(func(ctx context.Context) error { return s.endLostSubscriptions(ctx, "") })
	return s
}
