package apikeys

import (
	"time"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/idempotency"
)

// Service has the use cases of API keys.
type Service struct {
	store         storage.Keys
	gate          *access.Gate
	policy        *access.Policy
	auth          *access.Authenticator
	issuer        *access.Issuer
	saved         *idempotency.Results
	now           func() time.Time
	accessChanged access.Changed
}

// New returns a Service.
func New(e *engine.Engine, gate *access.Gate, policy *access.Policy, auth *access.Authenticator,
	issuer *access.Issuer, saved *idempotency.Results, now func() time.Time, changed access.Changed) *Service {
	return &Service{store: engineparts.Of(e).Store, gate: gate, policy: policy, auth: auth, issuer: issuer, saved: saved, now: now, accessChanged: changed}
}
