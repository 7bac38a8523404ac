package history

import (
	"log/slog"
	"time"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/idempotency"
)

// Service has the use cases of history and replay.
type Service struct {
	e         *engine.Engine
	store     serviceStore
	parts     *engineparts.Common
	gate      *access.Gate
	policy    *access.Policy
	saved     *idempotency.Results
	now       func() time.Time
	log       *slog.Logger
	scanLimit int // the rows that one page of a search may examine
}

type serviceStore interface {
	storage.Activity
	storage.AuditLog
	storage.DeadLetters
	storage.History
	storage.MessageLog
	storage.Replays
	storage.Routing
}

// New returns a Service.
func New(e *engine.Engine, gate *access.Gate, policy *access.Policy, saved *idempotency.Results,
	now func() time.Time, log *slog.Logger, scanLimit int) *Service {
	return &Service{e: e, store: engineparts.Of(e).Store, parts: &engineparts.Of(e).Common, gate: gate,
		policy: policy, saved: saved, now: now, log: log, scanLimit: scanLimit}
}
