package status

import (
	"time"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/source"
)

// Options describes the node. All fields are optional.
type Options struct {
	Version string
	Store   string // the store's name, for display
	Email   bool   // whether this node sends email
	// EmailFailure returns why the SMTP server is unusable, or "".
	EmailFailure func() string
	// Stopping reports whether the server has begun to shut down.
	Stopping func() bool
	Sources  *source.Tracker
}

// Service has the use cases of status and statistics.
type Service struct {
	e         *engine.Engine
	store     serviceStore
	parts     *engineparts.Common
	gate      *access.Gate
	policy    *access.Policy
	now       func() time.Time
	opt       Options
	started   time.Time
	ready     readiness
	sums      *sums
	standings *standings
	expiry    *expiryCache
}

type serviceStore interface {
	storage.Activity
	storage.Backlog
	storage.Endpoints
	storage.History
	storage.MailQueue
	storage.Optional
	storage.PullSessions
	storage.Queue
	storage.Runtime
	storage.Schedule
	storage.Settings
}

// New returns a Service.
func New(e *engine.Engine, gate *access.Gate, policy *access.Policy, now func() time.Time, opt Options) *Service {
	return &Service{e: e, store: engineparts.Of(e).Store, parts: &engineparts.Of(e).Common, gate: gate,
		policy: policy, now: now, opt: opt, started: now(), sums: &sums{store: engineparts.Of(e).Store, now: now},
		standings: &standings{store: engineparts.Of(e).Store, now: now},
		expiry:    &expiryCache{find: engineparts.Of(e).FirstExpiry}}
}
