package svix

import (
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/catalog"
	"github.com/surehook/surehook/internal/service/idempotency"
)

// Service has the use cases of the Svix API.
type Service struct {
	e         *engine.Engine
	store     serviceStore
	parts     *engineparts.Common
	gate      *access.Gate
	policy    *access.Policy
	auth      *access.Authenticator
	issuer    *access.Issuer
	saved     *idempotency.Results
	types     *catalog.Catalog
	now       func() time.Time
	scanLimit int                 // the rows that one page of a search may examine
	reading   *semaphore.Weighted // admits one OpenAPI document at a time
}

type serviceStore interface {
	storage.Activity
	storage.Applications
	storage.Eraser
	storage.History
	storage.MessageLog
	storage.Replays
}

// New returns a Service.
func New(e *engine.Engine, gate *access.Gate, policy *access.Policy, auth *access.Authenticator, issuer *access.Issuer,
	saved *idempotency.Results, types *catalog.Catalog, now func() time.Time, scanLimit int) *Service {
	return &Service{e: e, store: engineparts.Of(e).Store, parts: &engineparts.Of(e).Common, gate: gate,
		policy: policy, auth: auth, issuer: issuer, saved: saved, types: types, now: now, scanLimit: scanLimit,
		reading: semaphore.NewWeighted(1)}
}
