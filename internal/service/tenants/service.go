package tenants

import (
	"time"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
)

// Service has the use cases of tenants and partners.
type Service struct {
	e             *engine.Engine
	store         serviceStore
	gate          *access.Gate
	auth          *access.Authenticator
	issuer        *access.Issuer
	now           func() time.Time
	accessChanged access.Changed
}

type serviceStore interface {
	storage.Partners
	storage.Settings
	storage.Tenants
	storage.Usage
}

// New returns a Service.
func New(e *engine.Engine, gate *access.Gate, auth *access.Authenticator, issuer *access.Issuer,
	now func() time.Time, changed access.Changed) *Service {
	return &Service{e: e, store: engineparts.Of(e).Store, gate: gate, auth: auth, issuer: issuer, now: now,
		accessChanged: changed}
}
