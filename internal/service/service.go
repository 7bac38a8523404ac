package service

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/sentinel"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/agents"
	"github.com/surehook/surehook/internal/service/apikeys"
	"github.com/surehook/surehook/internal/service/catalog"
	"github.com/surehook/surehook/internal/service/customprofiles"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/eventtypes"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/idempotency"
	"github.com/surehook/surehook/internal/service/migration"
	"github.com/surehook/surehook/internal/service/publish"
	"github.com/surehook/surehook/internal/service/pull"
	"github.com/surehook/surehook/internal/service/signin"
	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/service/status"
	"github.com/surehook/surehook/internal/service/tenants"
	"github.com/surehook/surehook/internal/source"
)

// Options configures a Service. Engine is required.
type Options struct {
	Engine    *engine.Engine
	Sentinels *sentinel.Service // nil: one of its own, where events are pushed alone
	Logger    *slog.Logger
	Version   string
	// Operator tells whether a bearer token is that of the operator, who may do
	// everything; there are no API keys then. nil: API keys.
	Operator func(token string) bool
	Store    string // which store it is, for people
	// LookThrough bounds the events that one page of a search by type or subject looks
	// through; 50,000.
	LookThrough int
	// Rules stand in for API keys in sessions that a login provider's word opened, each
	// under its Hash. No token opens them.
	Rules []*surehook.APIKey
	// Portal is where a tenant's portal is opened; "/portal/open", a path at whatever
	// host the caller asked.
	Portal string
	// EmailFailure returns why the SMTP server is unusable, or "". It may be nil.
	EmailFailure func() string
	// Stopping reports whether the server has begun to shut down. It may be nil.
	Stopping func() bool

	Limits  access.RequestLimits
	SvixJWT access.SvixJWT
	Email   bool             // whether this node sends email
	Sources *source.Tracker  // nil: there are none
	Now     func() time.Time // time.Now

	// RefusedRows is required if Sources has an outbox source.
	RefusedRows source.RefusedRows
	// DecodeMessage returns the events of a source's message, or none if the source skips it.
	// Previewing and reprocessing messages require it.
	DecodeMessage func(*source.Config, *source.Message) (sources.SourceMessage, error)
}

// Service implements the use cases. It holds caches and rate limits, so all
// transports of a node share one.
type Service struct {
	Auth       *access.Authenticator
	Admission  access.Admission
	Saved      *idempotency.Results
	Keys       *apikeys.Service
	EventTypes *eventtypes.Service
	Profiles   *customprofiles.Service
	Publish    *publish.Service
	History    *history.Service
	Pull       *pull.Service
	Endpoints  *endpoints.Service
	Tenants    *tenants.Service
	Status     *status.Service
	SignIn     *signin.Service
	Sources    *sources.Service
	Intake     *sources.Intake
	Agents     *agents.Service
	Migration  *migration.Service

	gate    *access.Gate
	policy  *access.Policy
	issuer  *access.Issuer
	e       *engine.Engine
	store   surehook.Store
	caps    *storage.Capabilities
	parts   *engineparts.Common
	log     *slog.Logger
	now     func() time.Time
	types   *catalog.Catalog
	opt     Options
	reading *semaphore.Weighted
}

// CheckStore returns an error for a custom store. The use cases call the capabilities that
// both built-in stores have without checking for nil.
func CheckStore(store surehook.Store) error {
	if storage.Resolve(store).Applications == nil { // a store has all of them, or none
		return fmt.Errorf("the server requires the SQLite or PostgreSQL store, but got %T", store)
	}
	return nil
}

// New returns a Service. The engine's store must pass CheckStore.
func New(opt Options) *Service {
	opt.Logger = cmp.Or(opt.Logger, slog.New(slog.DiscardHandler))
	opt.Portal = cmp.Or(opt.Portal, "/portal/open")
	opt.LookThrough = cmp.Or(opt.LookThrough, 50_000)
	if opt.Now == nil {
		opt.Now = time.Now
	}
	if opt.Sentinels == nil {
		opt.Sentinels = sentinel.New(sentinel.Options{Engine: opt.Engine, Logger: opt.Logger})
	}
	s := &Service{e: opt.Engine, store: opt.Engine.Store(), log: opt.Logger, now: opt.Now, opt: opt}
	s.parts = &engineparts.Of(opt.Engine).Common
	s.caps = s.parts.Capabilities
	accessChanged := func(ctx context.Context, tenant string) { s.Agents.AccessChanged(ctx, tenant) }
	s.types = catalog.New(catalog.Options{Store: s.store, Types: s.caps.Types, Payloads: s.caps.Payloads,
		EachEndpoint: func(ctx context.Context, visit func(*surehook.Endpoint)) error {
			return eachSubscriber(ctx, s.store, s.caps.Now(s.now), visit)
		},
		CheckPermission: access.CheckPermission, Now: s.now, Logger: s.log,
		Changed: func(ctx context.Context) { accessChanged(ctx, "") }})
	s.Auth = access.NewAuthenticator(s.e, access.Credentials{Operator: opt.Operator, Rules: opt.Rules, SvixJWT: opt.SvixJWT}, s.now, s.log)
	s.policy = access.NewPolicy(s.e, s.types, s.now)
	s.gate = access.NewGate(s.policy, opt.Limits, s.now)
	s.Admission = s.gate
	s.issuer = access.NewIssuer(s.e, opt.Portal, s.now)
	s.Saved = idempotency.New(s.e, s.log)
	s.reading = semaphore.NewWeighted(1)
	s.Keys = apikeys.New(s.e, s.gate, s.policy, s.Auth, s.issuer, s.Saved, s.now, accessChanged)
	s.EventTypes = eventtypes.New(s.e, s.gate, s.policy, s.types, s.now)
	s.Profiles = customprofiles.New(s.e, s.gate, s.types, s.now)
	s.Publish = publish.New(s.e, s.gate, s.types)
	s.History = history.New(s.e, s.gate, s.policy, s.Saved, s.now, s.log, opt.LookThrough)
	s.Pull = pull.New(s.e, s.gate, s.policy, s.Auth)
	s.Endpoints = endpoints.New(s.e, s.gate, s.policy, s.Saved, s.types, s.EventTypes, s.Profiles, s.log)
	s.Tenants = tenants.New(s.e, s.gate, s.Auth, s.issuer, s.now, accessChanged)
	s.Status = status.New(s.e, s.gate, s.policy, s.now, status.Options{Version: opt.Version, Store: opt.Store, Email: opt.Email, EmailFailure: opt.EmailFailure, Stopping: opt.Stopping, Sources: opt.Sources})
	s.SignIn = signin.New(s.e, s.gate, s.policy, s.now, opt.Portal)
	s.Intake = sources.NewIntake(s.e, s.types)
	s.Sources = sources.New(s.e, s.gate, s.now, s.Intake, sources.Options{Sources: opt.Sources, RefusedRows: opt.RefusedRows, DecodeMessage: opt.DecodeMessage})
	s.Agents = agents.New(s.e, s.gate, s.policy, s.Saved, s.types, s.log, opt.Sentinels, opt.Limits)
	s.Migration = migration.New(s.e, s.gate, s.policy, s.types, s.EventTypes, s.Profiles)
	return s
}

// Close saves what is kept in memory. Call it after the last request.
func (s *Service) Close(ctx context.Context) {
	s.Pull.EndWaits()
	s.Auth.Close(ctx)
}
