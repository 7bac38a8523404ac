package engine

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/auth"
	"github.com/surehook/surehook/engine/internal/configcache"
	"github.com/surehook/surehook/engine/internal/dispatch"
	"github.com/surehook/surehook/engine/internal/endpoint"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/engine/internal/inbox"
	"github.com/surehook/surehook/engine/internal/intake"
	"github.com/surehook/surehook/engine/internal/lifecycle"
	"github.com/surehook/surehook/engine/internal/membership"
	"github.com/surehook/surehook/engine/internal/meter"
	"github.com/surehook/surehook/engine/internal/progress"
	"github.com/surehook/surehook/engine/internal/replay"
	"github.com/surehook/surehook/engine/internal/retention"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/core/secret/seal"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/clock"
)

// partsHolder lets Engine embed engineparts.Holder without exporting a field.
type partsHolder = engineparts.Holder[*importer, endpointChecker]

// Engine accepts events and delivers them. Create one with New. Its methods are safe for
// concurrent use, and the package comment groups them by task.
type Engine struct {
	partsHolder

	// The resources from which the parts are built. No part receives the Engine.
	opt         Options
	store       storage.Store
	watched     *watchedStore
	log         *slog.Logger
	now         func() time.Time
	audit       auditFunc
	ids         *idSource
	keys        *seal.Keyring
	client      *egress.Client
	aws         *auth.AWS
	expressions *expr.Evaluator
	clock       *clock.Guard
	gate        *lifecycle.Gate
	member      *membership.Member
	meter       *meter.Meter
	disp        *dispatch.Dispatcher
	jobs        jobs

	// The configuration cache.
	config      *configcache.Cache
	index       *fanout.Index
	names       *configcache.Names
	suspensions *configcache.Suspensions

	canceler *canceler

	// Intake.
	publisher *publisher
	appender  *intake.Appender
	wide      *intake.Wide
	handoff   *intake.Handoff

	// Inboxes and sessions.
	signals  *inbox.Signals
	trimmer  *inbox.Trimmer
	reader   *inboxReader
	sessions *sessions

	// Endpoints and their secrets.
	profiles     *profileManager
	editor       *editor
	rotator      *rotator
	tester       *tester
	notifier     *disabledNotifier
	credentials  *endpoint.Credentials
	sealer       *endpoint.Sealer
	destinations *endpoint.Destinations

	// Retention and erasure.
	checkpoints *retention.Checkpoints
	retention   *retention.Pruner
	eraser      *eraser

	stalls    *progress.Watcher
	decisions *progress.Decisions
	replayer  *replayer
	retrier   *retrier
	replays   *replay.Jobs
	sentinels *sentinels
	tenants   *tenants
	pauser    *pauser
}

// Start loads the configuration and begins to deliver, starting with the deliveries that an
// earlier process left. It may be called once. After an error, nothing is running.
func (e *Engine) Start(ctx context.Context) error {
	if err := e.gate.Start(); err != nil {
		return err
	}
	err := e.start(ctx)
	if err != nil {
		if stop := e.Stop(ctx); stop != nil {
			e.log.Warn("the engine did not stop cleanly", "error", stop)
		}
	}
	return err
}

func (e *Engine) start(ctx context.Context) error {
	var err error
	if err := e.member.Join(ctx); err != nil {
		return err
	}
	if e.notifier.idKey, err = e.keys.Setting(ctx, e.store, seal.EventIDKey, e.opt.KeyLost); err != nil {
		return err
	}
	e.sealer.Start(ctx, e.keys)
	// Tenants may have been written directly to the store since an earlier load.
	if err := e.config.ReloadAll(ctx); err != nil {
		return fmt.Errorf("loading the configuration: %w", err)
	}
	if err := e.checkpoints.Start(ctx); err != nil {
		return err
	}
	if err := e.disp.Start(); err != nil {
		return err
	}
	if err := e.wide.Resume(ctx); err != nil {
		return err
	}
	if err := e.replays.Resume(ctx, 0); err != nil {
		return err
	}
	e.store.Watch(e.storeChanged)
	if e.store.Cluster() != nil {
		e.store.Cluster().WatchPriority(e.jobs.priority.Wake)
	}
	e.jobs.runner.Start(e.gate.Context(), e.gate)
	return nil
}

// Stop refuses new events, waits for the attempts in flight until ctx ends, cancels the
// rest, and records their results. Pending deliveries stay in the store. An error means that
// the store did not respond in time; nothing is lost, but deliveries may be repeated.
// Stop may be called more than once.
func (e *Engine) Stop(ctx context.Context) error {
	const grace = time.Second // an expired ctx is not an error by itself
	e.gate.Cancel()
	err := lifecycle.Await(ctx, grace, func() error {
		e.gate.Close()
		e.store.Watch(nil)
		e.gate.Wait()
		return nil
	})
	if err != nil {
		err = surehook.Errorf(surehook.Unavailable, "the store did not respond before the shutdown deadline")
	}
	err = errors.Join(err, e.disp.Stop(ctx))
	if err := lifecycle.Await(ctx, grace, e.meter.Close); err != nil {
		e.log.Error("cannot save the latest usage counts", "error", err)
	}
	e.handoff.Stop(ctx)
	_ = lifecycle.Await(ctx, 0, e.notifier.wait) // a hook that hangs is abandoned
	e.client.Close()
	return err
}

// Alive returns nil if the engine has been started and not stopped.
func (e *Engine) Alive() error { return e.gate.Alive() }

// Store returns the engine's store, from which you can read events, attempts and dead letters.
func (e *Engine) Store() surehook.Store { return e.store }

// NewID returns a new ULID with a prefix, such as "evt".
func (e *Engine) NewID(prefix string) string { return e.ids.newID(prefix) }

// SealAnswer encrypts a response that is stored for a repeat of its request, and may contain
// a secret. name identifies the request, and OpenAnswer needs it too.
func (e *Engine) SealAnswer(name string, plain []byte) ([]byte, error) {
	return e.keys.SealAnswer(name, plain)
}

// OpenAnswer is the inverse of SealAnswer.
func (e *Engine) OpenAnswer(name string, sealed []byte) ([]byte, error) {
	return e.keys.OpenAnswer(name, sealed)
}
