package service

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/sentinel"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/agents"
	"github.com/surehook/surehook/internal/service/apikeys"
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
	"github.com/surehook/surehook/internal/service/svix"
	"github.com/surehook/surehook/internal/service/tenants"
	"github.com/surehook/surehook/internal/source"
)

// Options configures the use cases. Engine is required.
type Options struct {
	Engine    *engine.Engine
	Sentinels *sentinel.Service // nil: a new one, without providers that poll
	Logger    *slog.Logger
	Now       func() time.Time // time.Now

	// See access.Credentials.
	Operator func(token string) bool
	Rules    []*storage.APIKey
	SvixJWT  access.SvixJWT

	Limits access.RequestLimits
	// LookThrough limits the events that one page of a search examines. The default is 50,000.
	LookThrough int
	// Portal is the URL that portal links open. The default, "/portal/open", is relative to
	// the host of the request.
	Portal string

	// See status.Options.
	Version      string
	Store        string
	Email        bool
	EmailFailure func() string
	Stopping     func() bool

	// See sources.Options.
	Sources       *source.Tracker
	RefusedRows   source.RefusedRows
	DecodeMessage func(*source.Config, *source.Message) (sources.SourceMessage, error)
}

// Parts is the use cases of one node. They hold its caches and rate limits, so all of the node's
// interfaces share them. The table in access/usecases_test.go covers every method of every field.
type Parts struct {
	Auth      *access.Authenticator
	Admission access.Admission
	Saved     *idempotency.Results

	// The main job.
	Publish    *publish.Service
	Endpoints  *endpoints.Service
	History    *history.Service
	Pull       *pull.Service
	Tenants    *tenants.Service
	EventTypes *eventtypes.Service
	Profiles   *customprofiles.Service
	Keys       *apikeys.Service

	// Around it.
	Status    *status.Service
	SignIn    *signin.Service
	Intake    *sources.Intake
	Sources   *sources.Service
	Agents    *agents.Service
	Migration *migration.Service
	Svix      *svix.Service
}

// New creates and connects the parts.
func New(opt Options) *Parts {
	e := opt.Engine
	log := cmp.Or(opt.Logger, slog.New(slog.DiscardHandler))
	portal := cmp.Or(opt.Portal, "/portal/open")
	scanLimit := cmp.Or(opt.LookThrough, 50_000)
	now := opt.Now
	if now == nil {
		now = time.Now
	}
	if opt.Sentinels == nil {
		opt.Sentinels = sentinel.New(sentinel.Options{Engine: e, Logger: log})
	}

	p := new(Parts)
	accessChanged := func(ctx context.Context, tenant string) { p.Agents.AccessChanged(ctx, tenant) }
	types := newCatalog(e, now, accessChanged)
	policy := access.NewPolicy(e, types, now)
	gate := access.NewGate(policy, opt.Limits, now)
	issuer := access.NewIssuer(e, portal, now)
	p.Auth = access.NewAuthenticator(e, access.Credentials{Operator: opt.Operator, Rules: opt.Rules, SvixJWT: opt.SvixJWT}, now, log)
	p.Admission = gate
	p.Saved = idempotency.New(e, log)

	p.Publish = publish.New(e, gate)
	p.EventTypes = eventtypes.New(e, gate, policy, types, now)
	p.Profiles = customprofiles.New(e, gate, types, now)
	p.Endpoints = endpoints.New(e, gate, policy, p.Saved, types, p.EventTypes, p.Profiles, log)
	p.History = history.New(e, gate, policy, p.Saved, now, log, scanLimit)
	p.Pull = pull.New(e, gate, policy, p.Auth)
	p.Tenants = tenants.New(e, gate, p.Auth, issuer, now, accessChanged)
	p.Keys = apikeys.New(e, gate, policy, p.Auth, issuer, p.Saved, now, accessChanged)

	p.Status = status.New(e, gate, policy, now, status.Options{Version: opt.Version, Store: opt.Store, Email: opt.Email,
		EmailFailure: opt.EmailFailure, Stopping: opt.Stopping, Sources: opt.Sources})
	p.SignIn = signin.New(e, gate, policy, now, portal)
	p.Intake = sources.NewIntake(e, types)
	p.Sources = sources.New(e, gate, now, p.Intake, sources.Options{Sources: opt.Sources, RefusedRows: opt.RefusedRows, DecodeMessage: opt.DecodeMessage})
	p.Agents = agents.New(e, gate, policy, p.Saved, types, log, opt.Sentinels, opt.Limits)
	p.Migration = migration.New(e, gate, policy, types, p.EventTypes, p.Profiles, log)
	p.Svix = svix.New(e, gate, policy, p.Auth, issuer, p.Saved, types, now, scanLimit)
	return p
}

// Close ends long polls and streams, and saves what is kept in memory. Call it after the last request.
func (p *Parts) Close(ctx context.Context) {
	p.Pull.EndWaits()
	p.Auth.Close(ctx)
}
