package engine

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"reflect"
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
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/core/schema/typecheck"
	"github.com/surehook/surehook/internal/core/secret/seal"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/background"
	"github.com/surehook/surehook/internal/core/system/clock"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// New creates an engine on an open store. The caller closes the store after Stop.
func New(opt Options) (*Engine, error) {
	setDefaults(&opt)
	if opt.Store == nil || reflect.ValueOf(opt.Store).IsZero() { // a failed Open returns a nil pointer
		return nil, errors.New("engine: a store is required")
	}
	store, err := storage.Of(opt.Store)
	if err != nil {
		return nil, fmt.Errorf("engine: %w", err)
	}
	e := &Engine{opt: opt, store: store, log: opt.Logger, now: opt.Now}
	if err := e.wire(); err != nil {
		return nil, fmt.Errorf("engine: %w", err)
	}
	return e, nil
}

// wire creates the parts, each after those that it uses.
func (e *Engine) wire() error {
	opt := &e.opt
	if err := opt.check(); err != nil {
		return err
	}
	texts, err := accept.NewTexts(opt.TextFields, opt.MaxTextBytes)
	if err != nil {
		return err
	}
	if e.keys, err = seal.NewKeyring(opt.Entropy, opt.MasterKeys...); err != nil {
		return err
	}
	files := openFileLimit()
	requests, connections := socketLimits(opt.MaxInFlight, files)
	if requests < opt.MaxInFlight && !opt.APIOnly {
		e.log.Warn("the open file limit lowers the maximum number of requests in flight; raise it with ulimit -n or LimitNOFILE",
			"open_files", files, "max_in_flight", requests, "configured", opt.MaxInFlight)
	}
	e.client, err = egress.New(egress.Config{AllowNetworks: opt.AllowNetworks, AllowHTTP: opt.AllowHTTP, OwnHosts: opt.OwnHosts, Proxy: opt.EgressProxy,
		ProxyCertificate: opt.EgressProxyCertificate, Log: e.log,
		RootCAs: opt.RootCAs, ClientCertificates: opt.ClientCertificates, Resolver: opt.Resolver, Dial: opt.Dial, DNSCache: max(opt.DNSCache, 0),
		MaxConns: connections, MaxConnsPerHost: connections, MaxIdlePerHost: connections, MaxIdle: min(connections, max(requests, 2048))})
	if err != nil {
		return err
	}
	e.wireResources()
	e.wireConfig()
	e.wireRetention()
	e.wireDispatcher(requests)
	e.wireInboxes()
	e.wireIntake(texts)
	e.profiles = &profileManager{Resolver: profiles.Resolver{Store: e.store, Configured: opt.DefaultProfile}, store: e.store,
		config: e.config, audit: e.audit}
	if err := e.profiles.checkConfigured(); err != nil {
		return err
	}
	e.wireEndpoints()
	e.wireSentinels()
	e.eraser = &eraser{store: e.store,
		lanes: e.disp, gate: e.gate, audit: e.audit, wakeOutbox: e.jobs.wakeOutbox}
	e.wireReplay()
	e.tenants = &tenants{store: e.store,
		config: e.config, names: e.names, audit: e.audit, now: e.now, closeSessions: e.sessions.closeAll, wakeRetention: e.jobs.wakeTenantRetention,
		prepareEnd: e.sentinels.subscriptions.prepareTenantEnd, hasData: e.eraser.hasData, deleteHistory: e.eraser.deleteHistory}
	e.pauser = &pauser{store: e.store, config: e.config, index: e.index, holdWindow: e.disp.HoldWindow, audit: e.audit}
	e.stalls = &progress.Watcher{Store: e.store, Endpoint: e.sendingEndpoint, Lanes: e.disp,
		Decisions: e.decisions, DecidedElsewhere: e.member.DecidedElsewhere, Reason: e.EndpointWaitingReason, StoreNow: e.storeNow, Monotonic: opt.monotonic}
	e.addJobs()
	e.wireServerParts()
	return nil
}

func (e *Engine) wireResources() {
	e.store.Credentials().SetDefaultKeys(e.keys) // endpoints can be managed before Start
	e.watched = &watchedStore{Store: e.store, now: e.now}
	e.audit = newAuditFunc(e.now)
	e.ids = newIDSource(e.opt.Entropy, e.now)
	e.aws = auth.NewAWS(e.opt.AWS, e.client, e.log, e.now)
	e.expressions = expr.NewEvaluator()
	e.clock = clock.NewGuard(clock.Options{Wall: e.now, Monotonic: e.opt.monotonic, Database: e.store.Cluster()})
	e.gate = lifecycle.NewGate()
	e.checkpoints = retention.NewCheckpoints(retention.CheckpointOptions{Store: e.store, Timestamps: e.store.Timestamps(), Clock: e.clock, Delivers: e.delivers()})
	e.member = membership.New(membership.Options{Store: e.store, Registry: e.store.NodeRegistry(), Keys: e.keys, KeyLost: e.opt.KeyLost, Clock: e.clock, Logger: e.log,
		Limits: e.opt.limits(), Defaults: defaultPeriods, Settings: e.opt.sharedSettings(), Publisher: e.opt.APIOnly, KeptLonger: e.checkpoints.KeptLonger})
	e.index = fanout.New()
	e.signals = &inbox.Signals{}
	e.meter = meter.New(meter.Options{Store: e.store, Writer: rand.Text(), Default: e.opt.DefaultQuota,
		Partner: e.index.Partner, Noticed: e.jobs.wakeOutbox, Now: e.now, Logger: e.log})
	e.store.WatchEnds(e.meter.CountEnds)
}

func (e *Engine) wireConfig() {
	e.names = &configcache.Names{Applications: e.store, Index: e.index}
	e.suspensions = &configcache.Suspensions{Store: e.store, Index: e.index, Names: e.names, Log: e.log}
	e.config = &configcache.Cache{Store: e.store, Index: e.index, Names: e.names, Suspensions: e.suspensions, Log: e.log,
		LoadQuotas: e.meter.LoadQuotas, Forget: e.expressions.Forget, Released: e.signals.NotifyAll, Retry: e.jobs.retryConfig, Shared: e.store.Cluster() != nil}
}

func (e *Engine) wireRetention() {
	e.retention = retention.New(retention.Options{Store: e.store,
		Limits: e.member.Limits, Clock: e.clock, Checkpoints: e.checkpoints, Logger: e.log, Endpoint: e.index.Endpoint, Wake: e.wake,
		Erase: func(ctx context.Context, events []int64) error { return e.eraser.eraseKeys(ctx, events) }}) // the eraser is wired later
}

func (e *Engine) wireDispatcher(maxInFlight int) {
	opt := &e.opt
	e.notifier = &disabledNotifier{index: e.index, config: e.config, log: e.log, now: e.now, wakeOutbox: e.jobs.wakeOutbox, hook: opt.Notify}
	e.decisions = progress.NewDecisions(opt.monotonic)
	e.disp = dispatch.New(dispatch.Options{Store: e.watched, HasSucceeded: endpoint.HasSucceeded(e.store),
		Announcer: e.store.Cluster(), Flusher: e.store.Cluster(),
		Client: e.client, Keyring: e.keys, AWS: e.aws, Expressions: e.expressions, Logger: e.log, Now: e.now, StoreNow: e.storeNow,
		Random: opt.Random, NewID: e.ids.newAttemptID, Observe: e.observe, Arrived: opt.Arrived, Died: opt.Died, Ended: opt.Ended,
		UserAgent: opt.UserAgent, Version: opt.Version, CarryTrace: opt.CarryTrace, Off: opt.APIOnly, MaxInFlight: maxInFlight, MaxMemory: opt.MaxMemory,
		DisabledEvent: e.notifier.event, OnDisabled: e.notifier.disabled, Gone: e.config.Tombstone, Held: e.suspensions.Held, Refresh: e.config.Reload,
		Window: e.window, Clock: e.clock, Backdating: e.checkpoints.Backdating, Expired: e.retention.Expired, Decided: e.decisions.Note,
		DefaultConcurrency: opt.DefaultConcurrency, RecordDelay: opt.RecordDelay, Verdict: e.meter.Verdict, ReadEndpoint: e.store.Endpoint})
	e.config.Init(e.disp)
}

func (e *Engine) wireInboxes() {
	e.trimmer = &inbox.Trimmer{Store: e.store, Index: e.index, Signals: e.signals, Log: e.log,
		Bound: e.inboxBound, StoreNow: e.storeNow, NewAttempt: e.ids.pullAttempt, Ended: e.opt.Ended}
	e.sessions = &sessions{store: e.store, config: e.config, signals: e.signals, trimmer: e.trimmer, gate: e.gate, clock: e.clock,
		idle: func() time.Duration { return e.member.Limits().SessionIdle }, audit: e.audit, storeNow: e.storeNow, monotonic: e.opt.monotonic, ended: e.jobs.wakeSentinels,
		paused: e.Paused}
	e.reader = &inboxReader{store: e.store, log: e.log, index: e.index, suspensions: e.suspensions, sessions: e.sessions,
		signals: e.signals, trimmer: e.trimmer, expressions: e.expressions, gate: e.gate, ids: e.ids, storeNow: e.storeNow, loadEndpoint: e.config.Endpoint,
		meter: e.meter}
}

func (e *Engine) wireIntake(texts accept.Texts) {
	rules := &intake.Rules{Store: e.store, Index: e.index, MaxTextBytes: e.opt.MaxTextBytes, APIVersion: e.opt.APIVersion, CarryTrace: e.opt.CarryTrace,
		Bounds: accept.Bounds{Bytes: e.opt.MaxEventBytes, Subjects: e.opt.MaxSubjects}, Now: e.now, StoreNow: e.storeNow, NewULID: e.ids.newULID, Log: e.log}
	if len(e.opt.TextFields) > 0 {
		rules.Texts = &texts
	}
	rules.Types = typecheck.NewCache(typecheck.Options{Load: e.store.EventTypes, Now: e.now, Logger: e.log,
		Generation: func() int64 { return e.store.Lease().Generation }})
	e.handoff = intake.NewHandoff(e.opt.Handoff, e.log)
	e.wide = &intake.Wide{Store: e.store, Index: e.index, Gate: e.gate, Handoff: e.handoff, Log: e.log, Wake: e.wake, Retire: e.retire}
	e.appender = &intake.Appender{Store: e.watched, Index: e.index, Config: e.config, Lanes: e.disp, Rules: rules, Wide: e.wide, Handoff: e.handoff,
		Meter: e.meter, Expressions: e.expressions, Log: e.log, NotifyInbox: e.signals.Notify, WakeOutbox: e.jobs.wakeOutbox, Retire: e.retire,
		NoteAccepted: e.checkpoints.NoteAccepted, Ended: e.opt.Ended, Refused: &intake.Refused{Store: e.store, Monotonic: e.opt.monotonic}}
	e.publisher = &publisher{store: e.store, index: e.index, rules: rules, appender: e.appender, gate: e.gate,
		audit: e.audit, storeNow: e.storeNow, now: e.now}
}

func (e *Engine) wireEndpoints() {
	storeKey := &endpoint.StoreKey{Store: e.store, Keys: e.keys, KeyLost: e.opt.KeyLost}
	history := &endpoint.History{Store: e.store, Keys: e.keys, Key: storeKey}
	writer := &endpoint.Writer{Store: e.store, Config: e.config, History: history, Log: e.log, Now: e.now,
		Changed: e.trimmer.BuryMissedArrivals}
	secrets := &endpoint.Secrets{Keys: e.keys, Entropy: e.opt.Entropy, Log: e.log, Now: e.now}
	e.credentials = &endpoint.Credentials{Keys: e.keys, Client: e.client, Now: e.now}
	e.sealer = &endpoint.Sealer{Store: e.store.Credentials(), Log: e.log}
	e.destinations = &endpoint.Destinations{Key: storeKey, AWS: e.aws, TenantTypes: e.opt.TenantDestinations}
	e.editor = &editor{store: e.store, writer: writer, secrets: secrets, credentials: e.credentials, destinations: e.destinations,
		client: e.client, expressions: e.expressions, profiles: e.profiles.Resolver, maxWebhooks: e.opt.MaxWebhooks,
		audit: e.audit, now: e.now, newID: e.ids.newID, sessionInbox: e.sessions.liveInbox}
	writer.Limit = e.editor.endpointLimit
	e.rotator = &rotator{store: e.store, writer: writer, secrets: secrets, audit: e.audit, now: e.now}
	e.tester = &tester{store: e.store, types: e.store, index: e.index, writer: writer, rules: e.appender.Rules, appender: e.appender,
		lanes: e.disp, sender: e.disp.Sender(), profiles: e.profiles, expressions: e.expressions, gate: e.gate, ids: e.ids, audit: e.audit, now: e.now,
		maySend: e.suspensions.MaySend}
}

func (e *Engine) wireServerParts() {
	signers := &signers{reload: e.config.Reload, index: e.index, secrets: e.editor.secrets, sender: e.disp.Sender(),
		suspended: e.suspensions.Suspended, maxEventBytes: e.opt.MaxEventBytes}
	status := background.Status{Runner: e.jobs.runner, Clock: e.clock, Expired: e.retention.TotalExpired,
		Differences: e.member.Differences, UnknownPeriods: e.member.UnknownPeriods, Stalls: e.stalls.Describe}
	common := engineparts.Common{Profiles: e.profiles.Resolver, ExampleRequest: e.tester.exampleLike, RequestRecipe: e.tester.recipe,
		ChargeTestData: e.appender.ChargeTestData, Retrier: e.retrier, Router: replay.Router{Finder: e.replays.Finder}, Signers: signers, Keys: e.keys,
		HasOverlap: e.editor.secrets.HasOverlap, HadSecret: e.editor.writer.History.Had,
		Store: e.store, Background: status, WaitRecorded: e.disp.Turns.WaitRecorded,
		Serve: e.member.Serve, Retain: func() time.Duration { return e.member.Limits().Retain }, Drain: e.disp.Drain,
		Faults: e.disp.Faults, DamagedEndpoints: e.index.Damaged, Subscriptions: e.sentinels.subscriptions, EndpointLimit: e.editor.endpointLimit}
	common.EventTypes = e.appender.Rules.Types
	common.RefusedEnqueued = e.appender.Refused.Current
	common.ReachedQuotas = e.meter.Reached
	common.SetDefaultRetain = e.member.SetDefaultRetain
	common.ShareProblems = e.member.ShareProblems
	common.WatchPause = e.suspensions.WatchPause
	common.FirstExpiry = e.pauser.firstExpiry
	common.EndpointCount = e.index.Len
	common.RevealSecret = e.rotator.reveal
	common.CheckConnections = connectionChecker{client: e.client, sender: e.disp.Sender(), gate: e.gate}.check
	common.AllowNetworks = e.opt.AllowNetworks
	common.AllowHTTP = e.opt.AllowHTTP
	common.Watched = watchFinder{reload: e.config.Reload, index: e.index}.watched
	e.partsHolder = engineparts.Hold(&engineparts.Parts[*importer, endpointChecker]{
		Common:      common,
		NewImporter: importers(e.editor, e.store),
		NewChecker:  e.editor.checkerWith,
	})
}

func (e *Engine) wireSentinels() {
	challenger := &challenger{client: e.client, gate: e.gate, entropy: e.opt.Entropy, userAgent: e.opt.UserAgent, version: e.opt.Version,
		newID: e.ids.newID, now: e.now, maySend: e.suspensions.MaySend}
	e.sentinels = &sentinels{store: e.store, index: e.index, config: e.config, writer: e.editor.writer, secrets: e.editor.secrets,
		build: e.editor.build, checkPulled: e.editor.checkPulled, rotate: e.rotator.rotate,
		challenger: challenger, clock: e.clock, log: e.log, audit: e.audit, newID: e.ids.newID, now: e.now,
		wakeEnding: e.jobs.wakeSentinels, maxSentinels: e.opt.MaxSentinels, limits: e.member.Limits, ended: e.opt.Ended}
	e.sentinels.subscriptions = &subscriptions{sentinels: e.sentinels, store: e.store, reload: e.config.Reload, storeNow: e.storeNow,
		wakeCheck: e.jobs.wakeSubscriptions}
}

func (e *Engine) wireReplay() {
	finder := &replay.Finder{Store: e.store, Expressions: e.expressions,
		Clock: e.clock, Checkpoints: e.checkpoints, Window: e.window, Now: e.now, StoreNow: e.storeNow}
	e.replays = &replay.Jobs{Store: e.store, Index: e.index, Finder: finder,
		Gate: e.gate, Queue: replay.NewQueue(), Log: e.log, Now: e.now, Wake: e.wake,
		HoldChanged: func() { e.config.Refresh() }, Erase: e.eraser.eraseKeys, FinishErasure: e.eraser.finishTenant}
	e.retrier = &retrier{priority: e.store, attempts: e.store, cluster: e.store.Cluster(), lanes: e.disp,
		waitState: e.waitState, wake: e.wake, pollSoon: e.jobs.pollPriority, storeNow: e.storeNow}
	e.replayer = &replayer{store: e.store, index: e.index,
		finder: finder, replays: e.replays, editor: e.editor, retrier: e.retrier, gate: e.gate, audit: e.audit, eraseAudit: e.eraser.auditEntry,
		newID: e.ids.newID, flush: e.disp.Flush, flushOwn: e.disp.FlushOwn, wake: e.wake, queued: e.disp.Queued, storeNow: e.storeNow, now: e.now}
	e.canceler = &canceler{store: e.store, endpoint: e.store.Endpoint, loadEndpoint: e.config.Endpoint, finder: finder, lanes: e.disp,
		cluster: e.store.Cluster(), gate: e.gate, audit: e.audit}
}

// wake tells an endpoint's lane, or the readers of its inbox, that deliveries may be due.
func (e *Engine) wake(endpoint int64) {
	e.disp.Wake(endpoint)
	if ep := e.index.Endpoint(endpoint); ep != nil && ep.Pulled() {
		e.signals.Notify(ep.Inbox)
	}
}

// storeChanged acts on a change by another node, or in a caller's own transaction.
func (e *Engine) storeChanged(c storage.Change) {
	if c.Config || c.Erased {
		e.jobs.config.Wake()
	}
	if c.Outbox {
		e.jobs.outbox.Wake()
	}
	if c.Rows {
		e.disp.Look()
		e.jobs.priority.Wake()
		e.signals.NotifyAll()
	}
	for _, key := range c.Endpoints {
		e.wake(key)
	}
}

// retire takes the sentinels that an event has ended out of the routing, and tells other nodes soon.
func (e *Engine) retire(endpoints []int64) {
	if len(endpoints) > 0 {
		e.index.Retire(endpoints)
		e.jobs.wakeSentinels()
	}
}

// observe counts an attempt as usage, and passes it to Options.Observe.
func (e *Engine) observe(t Try) {
	e.meter.CountAttempt(t.Event, t.Attempt)
	if e.opt.Observe != nil {
		e.opt.Observe(t)
	}
}

// sendingEndpoint returns an endpoint, or nil if it is unknown, and whether its deliveries are sent or can be pulled.
func (e *Engine) sendingEndpoint(key int64) (ep *surehook.Endpoint, sends bool) {
	ep = e.index.Endpoint(key)
	if ep == nil {
		return nil, false
	}
	// The hold of a replay ends by itself, so the backlog behind it still gets its attempts.
	state := endpointstate.OfSuspended(ep, e.suspensions.Held(ep))
	return ep, state.Queues && (state.Sends() || state.Reason() == endpointstate.Recovering)
}

// window returns how long events may be delivered again.
func (e *Engine) window() storage.Window {
	return storage.Window{Most: max(e.opt.ReplayWindow, 0), Kept: e.member.Limits().Retain}
}

func (e *Engine) inboxBound() storage.InboxBound {
	limits := e.member.Limits()
	return storage.InboxBound{Events: limits.InboxEvents, Bytes: limits.InboxBytes}
}

// storeNow returns the time by the clock that decides what is due. On PostgreSQL, that is the database's.
func (e *Engine) storeNow() time.Time { return storage.Now(e.store, e.now) }
