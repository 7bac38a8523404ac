// Package engine is Surehook as a library: the runtime that takes events in and
// delivers them, inside your own program.
//
// Guarantee: an accepted event is delivered at least once to every endpoint that
// matched when it was accepted, or becomes a dead letter that can be replayed,
// unless the endpoint is deleted or the event is erased or expires first. That
// holds across crashes of the process and, with a store that syncs, of the machine.
//
// An event is accepted when [Engine.Publish] returns no error. [Engine.Enqueue]
// accepts or rejects each event separately, so its nil error is not enough: an
// event is accepted only if the Err of its [Receipt] is nil too.
//
//	store, _ := sqlite.Open(ctx, "surehook.db", sqlite.Options{})
//	e, _ := engine.New(engine.Options{Store: store, MasterKeys: keys})
//	_ = e.Start(ctx)
//	defer e.Stop(ctx)
//	receipt, err := e.Publish(ctx, surehook.Event{Type: "order.paid", Data: body})
package engine

import (
	"cmp"
	"context"
	cryptorand "crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"net/url"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/auth"
	"github.com/surehook/surehook/engine/internal/configcache"
	"github.com/surehook/surehook/engine/internal/dispatch"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/endpoint"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/engine/internal/inbox"
	"github.com/surehook/surehook/engine/internal/intake"
	"github.com/surehook/surehook/engine/internal/lifecycle"
	"github.com/surehook/surehook/engine/internal/meter"
	"github.com/surehook/surehook/engine/internal/replay"
	"github.com/surehook/surehook/engine/internal/retention"
	"github.com/surehook/surehook/internal/core/accept"
	"github.com/surehook/surehook/internal/core/clock"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/expr"
	"github.com/surehook/surehook/internal/core/seal"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/profile"
)

// Options of an engine. Store and MasterKeys are required; the zero value of
// everything else is a good default.
type Options struct {
	Store      surehook.Store
	MasterKeys [][]byte // 32 bytes each: the first seals, the others still open
	KeyLost    bool     // the key that sealed the store's secrets is lost: start all the same

	Version   string   // for the User-Agent; "dev"
	UserAgent string   // the profile's, "Surehook/<Version>"
	OwnHosts  []string // our own API's and console's hosts, refused as endpoints

	AllowNetworks      []netip.Prefix // development only: private networks that may be reached
	AllowHTTP          bool           // endpoints at public addresses may use http; the address guard still applies
	EgressProxy        *url.URL       // HTTP CONNECT or SOCKS5; the environment's proxies are ignored
	RootCAs            *x509.CertPool
	ClientCertificates []tls.Certificate
	Resolver           egress.Resolver // the system's
	// Dial opens connections to addresses that the guard accepted, in place of the
	// kernel: for receivers in memory.
	Dial     func(ctx context.Context, to netip.AddrPort) (net.Conn, error)
	DNSCache time.Duration // 5 s; negative: none

	// AWS lets destinations use IAM roles or the server's own identity; see package
	// awsprovider. Without it, every destination needs keys.
	AWS surehook.AWSProvider
	// TenantDestinations lists the types of destinations that endpoints of tenants and
	// partners may be given. Nil allows all types, and an empty list allows none.
	TenantDestinations []surehook.DestinationType

	// DefaultConcurrency, 1 to 256, caps the requests in flight to each endpoint that
	// has no Limits.Concurrency. Zero adapts the limit to each receiver.
	DefaultConcurrency int
	// DefaultProfile is the profile of new endpoints that name none; empty means "standard".
	// Destinations get "standard" if it does not allow them.
	DefaultProfile string
	// DefaultQuota sets the limits that a tenant's own Quota leaves nil.
	DefaultQuota surehook.Quota

	APIOnly       bool // take events in alone: other nodes on the same store deliver them
	MaxInFlight   int  // requests over all endpoints; 4096, or less if the open file limit requires it
	MaxMemory     int  // bytes of events queued for delivery; 16 MiB. Requests in flight may hold four times as much
	MaxEventBytes int  // of one event's data; 1 MiB
	MaxSubjects   int  // of one event; 16
	MaxWebhooks   int  // endpoints a scope; 20, negative: unlimited
	MaxSentinels  int  // that haven't ended, a scope; 100,000, negative: unlimited
	// How long a sentinel is kept that has ended, or whose session has, once nothing is
	// to be delivered any more; 7 days, negative: for ever.
	KeepSentinels time.Duration
	SentinelQueue int // events that may wait for one sentinel's webhook, past which the oldest become dead letters; 0: any number
	// What an inbox may hold, of endpoints that are pulled: 100,000 events and 256 MiB
	// of their data; negative: unlimited. Past it the oldest become dead letters.
	InboxEvents  int
	InboxBytes   int64
	SessionIdle  time.Duration // without a pull, after which a session ends; 1 h
	APIVersion   string        // of events' pylota envelopes from now on; "2026-10-01"
	TextFields   []string      // fields of events' data whose texts are cut, e.g. "extracted_text" or "message.text"
	MaxTextBytes int           // to which, unless the tenant has TextBytes: 16 KiB; at most 64 KiB
	CarryTrace   bool
	Retain       time.Duration // how long events are kept, with all that belongs to them; 0: for ever. A tenant may have EventsDays of its own
	ReplayWindow time.Duration // how long after it occurred or was accepted an event may be replayed, if it is kept so long; 30 days, negative: as long as it is kept

	// RecordDelay is how long successful first attempts may wait to share a commit when they
	// are frequent and no other node uses the store. A crash repeats those deliveries. Zero
	// means 100 ms, and a negative value records them at once. Keep it below 2 s, after
	// which an unrecorded attempt pauses deliveries.
	RecordDelay time.Duration

	// Handoff sees the events that this process fans out: those that were accepted
	// here, and those that it took out of the outbox, which one node alone does
	// with each. It is called once an event's deliveries are queued, also when there
	// are none; never for webhook.test, duplicates and replays.
	//
	// It can't delay or lose a delivery: one call at a time runs beside them, in
	// the order of the fan-out, with a context that ends after 10 s or at a stop. An
	// event is handed over at most once. It is dropped when 1,024 events or 8 MiB wait,
	// and lost with a crash; an error or a panic isn't followed by another try. Each is
	// logged as notifier_handoff_failed, with the ids of event and tenant, and counted
	// (HandoffsLost). The event's data is shared: don't change it.
	Handoff func(ctx context.Context, ev surehook.Event) error

	Logger  *slog.Logger
	Observe func(Try)                // called after each attempt, from many goroutines
	Arrived func(Arrival)            // called with each delivery's first success, once it is recorded, by one goroutine that must not wait
	Died    func(map[string]int)     // called likewise with the number of new dead letters, by their events' types; with the pylota profile, it overlaps Ended
	Ended   func(surehook.Code, int) // called with the number of deliveries that became dead letters without an attempt, and why
	Notify  func(Notice)             // called, in a goroutine of its own, when an endpoint was disabled
	Now     func() time.Time         // time.Now
	Random  func() float64           // jitter
	Entropy io.Reader                // ids and secrets; crypto/rand

	monotonic func() time.Time // time.Now; tests replace it to let time pass
}

// Try is one attempt, as passed to Options.Observe. Its fields are:
//
//	Endpoint *surehook.Endpoint // the endpoint that the attempt was for
//	Event    *surehook.Event    // the event that was sent
//	Attempt  *surehook.Attempt  // the result, which may not be recorded yet
//	Decision surehook.Decision  // Finish (succeeded), Again (retry), Bury (dead letter) or Note (test)
//	Wait     time.Duration      // the delay before the next attempt, if Decision is Again
//	Host     string             // the host of the endpoint's URL
//	First    bool               // whether this is the delivery's first attempt
//	Due      time.Time          // when the attempt became due; zero for a test
//	Blocked  bool               // whether a hold, a pause, the circuit breaker or the receiver delayed the endpoint since Due
type Try = dispatch.Try

// Arrival is a delivery's first success, as passed to Options.Arrived after it was
// recorded. Its fields are:
//
//	Attempt    *surehook.Attempt // the successful attempt
//	OccurredAt time.Time         // when the event occurred
//	DeliverAt  time.Time         // zero unless the event was scheduled
//
// Its method Latency returns the time from OccurredAt to the receiver's response.
type Arrival = dispatch.Arrival

// Notice tells the operator, out of band, that an endpoint was disabled.
type Notice struct {
	WebhookID string    `json:"webhook_id"`
	TenantID  string    `json:"tenant_id,omitempty"`
	Reason    string    `json:"reason"`
	Failures  int       `json:"consecutive_failures"`
	At        time.Time `json:"at"`
}

// capabilityHolder lets Engine embed storage.Holder without exporting a field.
type capabilityHolder = storage.Holder

// Engine takes events in and delivers them. Make one with New.
type Engine struct {
	capabilityHolder
	statusHolder

	config      *configcache.Cache
	names       *configcache.Names
	suspensions *configcache.Suspensions

	expressions *expr.Evaluator

	opt      Options
	store    surehook.Store
	caps     *storage.Capabilities
	log      *slog.Logger
	now      func() time.Time
	keys     *seal.Keyring
	client   *egress.Client
	aws      *auth.AWS
	index    *fanout.Index
	disp     *dispatch.Dispatcher
	meter    *meter.Meter
	rules    *intake.Rules
	appender *intake.Appender

	writer       *endpoint.Writer
	secrets      *endpoint.Secrets
	credentials  *endpoint.Credentials
	destinations *endpoint.Destinations
	editor       *editor
	rotator      *rotator
	tester       *tester
	notifier     *disabledNotifier

	watched *watchedStore

	ids       *idSource
	signals   *inbox.Signals
	trimmer   *inbox.Trimmer
	tenants   *tenants
	publisher *publisher
	reader    *inboxReader
	eraser    *eraser
	audit     auditFunc
	sentinels *sentinels
	sessions  *sessions
	wide      *intake.Wide
	replays   *replay.Jobs
	replayer  *replayer

	handoff *intake.Handoff // nil: nobody listens

	gate *lifecycle.Gate
	jobs jobs

	clock     *clock.Guard
	retention *retention.Pruner
}

// New makes an engine on an open store, which stays the caller's to close, after
// Stop.
func New(opt Options) (*Engine, error) {
	setDefaults(&opt)
	if opt.Store == nil {
		return nil, errors.New("engine: a store is required")
	}
	if opt.DefaultConcurrency < 0 || opt.DefaultConcurrency > 256 {
		return nil, errors.New("engine: DefaultConcurrency must be 1 to 256, or 0 for adaptive concurrency")
	}
	if _, known := profile.ByName(opt.DefaultProfile); !known {
		return nil, fmt.Errorf("engine: DefaultProfile must be one of %v", profile.Names())
	}
	texts, err := accept.NewTexts(opt.TextFields, opt.MaxTextBytes)
	if err != nil {
		return nil, fmt.Errorf("engine: %w", err)
	}
	if err := accept.APIVersion(opt.APIVersion); err != nil {
		return nil, fmt.Errorf("engine: APIVersion %w", err)
	}
	keys, err := seal.NewKeyring(opt.Entropy, opt.MasterKeys...)
	if err != nil {
		return nil, fmt.Errorf("engine: %w", err)
	}
	files := openFileLimit()
	requests, connections := socketLimits(opt.MaxInFlight, files)
	if requests < opt.MaxInFlight && !opt.APIOnly {
		opt.Logger.Warn("the open file limit lowers the maximum number of requests in flight; raise it with ulimit -n or LimitNOFILE",
			"open_files", files, "max_in_flight", requests, "configured", opt.MaxInFlight)
	}
	client, err := egress.New(egress.Config{AllowNetworks: opt.AllowNetworks, AllowHTTP: opt.AllowHTTP, OwnHosts: opt.OwnHosts, Proxy: opt.EgressProxy,
		RootCAs: opt.RootCAs, ClientCertificates: opt.ClientCertificates, Resolver: opt.Resolver, Dial: opt.Dial, DNSCache: max(opt.DNSCache, 0),
		MaxConns: connections, MaxConnsPerHost: connections, MaxIdlePerHost: connections, MaxIdle: min(connections, max(requests, 2048))})
	if err != nil {
		return nil, fmt.Errorf("engine: %w", err)
	}
	e := &Engine{opt: opt, store: opt.Store, log: opt.Logger, now: opt.Now, keys: keys, client: client, index: fanout.New(),
		audit: newAuditFunc(opt.Now), ids: newIDSource(opt.Entropy, opt.Now), signals: &inbox.Signals{}}
	e.caps = storage.Resolve(opt.Store)
	if err := checkDefaultQuota(&opt.DefaultQuota, e.caps); err != nil {
		client.Close()
		return nil, fmt.Errorf("engine: %w", err)
	}
	e.capabilityHolder = storage.Hold(e.caps)
	e.clock = clock.NewGuard(clock.Options{Wall: opt.Now, Monotonic: opt.monotonic, Database: e.caps.Cluster})
	e.names = &configcache.Names{Caps: e.caps, Index: e.index}
	e.suspensions = &configcache.Suspensions{Store: e.store, TenantAccess: e.caps.TenantAccess, Index: e.index, Names: e.names}
	e.trimmer = e.newTrimmer()
	e.meter = e.newMeter()
	e.wireRetention()
	e.gate = lifecycle.NewGate()
	if e.caps.Credentials != nil {
		e.caps.Credentials.SetDefaultKeys(keys) // endpoints can be managed before Start
	}
	e.expressions = expr.NewEvaluator()
	e.aws = auth.NewAWS(opt.AWS, client, opt.Logger, opt.Now)
	e.handoff = intake.NewHandoff(opt.Handoff, opt.Logger)
	e.config = &configcache.Cache{Store: e.store, Feed: e.caps.Config, Index: e.index, Names: e.names, Suspensions: e.suspensions, Log: e.log,
		LoadQuotas: e.meter.LoadQuotas, Forget: e.expressions.Forget, Released: e.signals.NotifyAll, Retry: e.jobs.retryConfig}
	e.watched = &watchedStore{Store: e.store, claimer: e.caps.Claimer, now: e.now}
	e.notifier = &disabledNotifier{index: e.index, config: e.config, log: e.log, now: e.now, wakeOutbox: e.jobs.wakeOutbox, hook: opt.Notify}
	e.disp = dispatch.New(dispatch.Options{Store: e.watched, Claimer: e.watched, Announcer: e.caps.Cluster, ExtraAttempts: e.caps.ExtraAttempts,
		Client: client, Keyring: keys, AWS: e.aws, Expressions: e.expressions, Logger: opt.Logger, Now: opt.Now, StoreNow: e.storeNow,
		Random: opt.Random, NewID: e.ids.newULID, Observe: e.observe, Arrived: opt.Arrived, Died: opt.Died, Ended: opt.Ended, UserAgent: opt.UserAgent, Version: opt.Version, CarryTrace: opt.CarryTrace,
		Off: opt.APIOnly, MaxInFlight: requests, MaxMemory: opt.MaxMemory, DisabledEvent: e.notifier.event, OnDisabled: e.notifier.disabled,
		Gone: e.config.Tombstone, Held: e.suspensions.Held, Window: opt.window(), Refresh: e.config.Reload,
		Clock: e.clock, Backdating: e.jobs.checkpoints.Backdating, Expired: e.retention.Expired, DefaultConcurrency: opt.DefaultConcurrency, RecordDelay: opt.RecordDelay})
	e.config.Init(e.disp)
	e.wireIntake(texts)
	e.wireInboxes()
	e.wireEndpoints()
	e.eraser = &eraser{store: e.store, caps: e.caps, lanes: e.disp, gate: e.gate, audit: e.audit, wakeOutbox: e.jobs.wakeOutbox}
	e.wireReplay()
	e.wireSentinels()
	e.tenants = &tenants{store: e.store, caps: e.caps, config: e.config, names: e.names, audit: e.audit, now: e.now,
		closeSessions: e.sessions.closeAll, wakeRetention: e.jobs.wakeTenantRetention}
	e.addJobs()
	return e, nil
}

func setDefaults(o *Options) {
	if o.Version == "" {
		o.Version = "dev"
	}
	o.DefaultProfile = cmp.Or(o.DefaultProfile, profile.Standard.Name)
	o.MaxInFlight = cmp.Or(o.MaxInFlight, 4096)
	o.MaxMemory = cmp.Or(o.MaxMemory, 16<<20)
	o.MaxEventBytes = cmp.Or(o.MaxEventBytes, accept.Usual.Bytes)
	o.MaxSubjects = cmp.Or(o.MaxSubjects, accept.Usual.Subjects)
	o.MaxWebhooks = cmp.Or(o.MaxWebhooks, 20)
	o.InboxEvents = cmp.Or(o.InboxEvents, 100_000)
	o.InboxBytes = cmp.Or(o.InboxBytes, 256<<20)
	o.SessionIdle = cmp.Or(o.SessionIdle, time.Hour)
	o.MaxSentinels = cmp.Or(o.MaxSentinels, 100_000)
	o.KeepSentinels = cmp.Or(o.KeepSentinels, 7*24*time.Hour)
	o.ReplayWindow = cmp.Or(o.ReplayWindow, 30*24*time.Hour)
	o.APIVersion = cmp.Or(o.APIVersion, request.PylotaVersion)
	o.MaxTextBytes = cmp.Or(o.MaxTextBytes, accept.DefaultText)
	o.DNSCache = cmp.Or(o.DNSCache, egress.DefaultDNSCache)
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Ended == nil {
		o.Ended = func(surehook.Code, int) {}
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.monotonic == nil {
		o.monotonic = time.Now
	}
	if o.Random == nil {
		o.Random = rand.Float64
	}
	if o.Entropy == nil {
		o.Entropy = cryptorand.Reader
	}
}

// window is how long events may be delivered again.
func (o *Options) window() surehook.Window {
	return surehook.Window{Most: max(o.ReplayWindow, 0), Kept: o.Retain}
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
	if err := e.keys.Check(ctx, e.store, e.opt.KeyLost); err != nil {
		return err
	}
	if e.notifier.idKey, err = e.keys.Setting(ctx, e.store, seal.EventIDKey, e.opt.KeyLost); err != nil {
		return err
	}
	e.credentials.SealExisting(ctx, e.caps.Credentials, e.gate)
	// Tenants may have been written directly to the store since an earlier load.
	if err := e.config.ReloadAll(ctx); err != nil {
		return fmt.Errorf("loading the configuration: %w", err)
	}
	if err := e.jobs.checkpoints.Start(ctx); err != nil {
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

// NewID returns a new ULID with a prefix, such as "evt".
func (e *Engine) NewID(prefix string) string { return e.ids.newID(prefix) }

func (e *Engine) newTrimmer() *inbox.Trimmer {
	return &inbox.Trimmer{Store: e.store, Schedule: e.caps.Schedule, Index: e.index, Signals: e.signals, Log: e.log,
		Bound:    surehook.InboxBound{Events: int64(max(e.opt.InboxEvents, 0)), Bytes: max(e.opt.InboxBytes, 0)},
		StoreNow: e.storeNow, NewAttempt: e.ids.pullAttempt, Ended: e.opt.Ended}
}

func (e *Engine) wireIntake(texts accept.Texts) {
	e.rules = &intake.Rules{Store: e.store, Caps: e.caps, Index: e.index, MaxTextBytes: e.opt.MaxTextBytes, APIVersion: e.opt.APIVersion,
		Bounds: accept.Bounds{Bytes: e.opt.MaxEventBytes, Subjects: e.opt.MaxSubjects}, Now: e.now, NewULID: e.ids.newULID}
	if len(e.opt.TextFields) > 0 {
		e.rules.Texts = &texts
	}
	e.wide = &intake.Wide{Store: e.store, Index: e.index, Gate: e.gate, Handoff: e.handoff, Log: e.log, Wake: e.wake, Retire: e.retire}
	e.appender = &intake.Appender{Store: e.watched, Index: e.index, Config: e.config, Lanes: e.disp, Rules: e.rules, Wide: e.wide,
		Handoff: e.handoff, Meter: e.meter, Expressions: e.expressions, Log: e.log, NotifyInbox: e.signals.Notify, WakeOutbox: e.jobs.wakeOutbox}
	e.publisher = &publisher{store: e.store, caps: e.caps, index: e.index, rules: e.rules, appender: e.appender, gate: e.gate,
		audit: e.audit, storeNow: e.storeNow, now: e.now}
	if e.caps.Cluster != nil || e.caps.Timestamps != nil { // a custom store has neither
		e.appender.NoteAccepted = e.jobs.checkpoints.NoteAccepted
	}
}

// Store gives the engine's store, for reading.
func (e *Engine) Store() surehook.Store { return e.store }

// observe passes attempts on.
func (e *Engine) observe(t Try) {
	e.meter.CountAttempt(t.Event, t.Attempt.CreatedAt)
	if e.opt.Observe != nil {
		e.opt.Observe(t)
	}
}

// wake tells an endpoint's lane, or the readers of its inbox, that deliveries may be due.
func (e *Engine) wake(endpoint int64) {
	e.disp.Wake(endpoint)
	if ep := e.index.Endpoint(endpoint); ep != nil && ep.Pulled() {
		e.signals.Notify(ep.Inbox)
	}
}

// storeChanged acts on a change by another node, or in a caller's own transaction.
func (e *Engine) storeChanged(c surehook.Change) {
	if c.Config || c.Erased {
		e.jobs.config.Wake()
	}
	if c.Outbox {
		e.jobs.outbox.Wake()
	}
	if c.Rows {
		e.disp.Look()
		e.signals.NotifyAll()
	}
	for _, key := range c.Endpoints {
		e.wake(key)
	}
}

func (e *Engine) wireEndpoints() {
	e.writer = &endpoint.Writer{Store: e.store, Recovery: e.caps.Recovery, Config: e.config, Log: e.log, Now: e.now, Changed: e.trimmer.BuryMissedArrivals}
	e.secrets = &endpoint.Secrets{Keys: e.keys, Entropy: e.opt.Entropy, Log: e.log, Now: e.now}
	e.credentials = &endpoint.Credentials{Keys: e.keys, Client: e.client, Log: e.log, Now: e.now}
	e.destinations = &endpoint.Destinations{Store: e.store, Keys: e.keys, KeyLost: e.opt.KeyLost, AWS: e.aws, TenantTypes: e.opt.TenantDestinations}
	e.editor = &editor{store: e.store, writer: e.writer, secrets: e.secrets, credentials: e.credentials, destinations: e.destinations,
		client: e.client, expressions: e.expressions, defaultProfile: e.opt.DefaultProfile, maxWebhooks: e.opt.MaxWebhooks,
		audit: e.audit, now: e.now, newID: e.ids.newID, sessionInbox: e.sessions.liveInbox}
	e.rotator = &rotator{store: e.store, caps: e.caps, writer: e.writer, secrets: e.secrets, audit: e.audit, now: e.now}
	e.tester = &tester{store: e.store, types: e.caps.Types, index: e.index, writer: e.writer, rules: e.rules, appender: e.appender,
		lanes: e.disp, expressions: e.expressions, gate: e.gate, ids: e.ids, audit: e.audit, now: e.now}
}

func (e *Engine) wireReplay() {
	finder := &replay.Finder{Store: e.store, Caps: e.caps, Expressions: e.expressions, Clock: e.clock, Checkpoints: e.jobs.checkpoints,
		Window: e.opt.window(), Now: e.now, StoreNow: e.storeNow}
	e.replays = &replay.Jobs{Store: e.store, Caps: e.caps, Index: e.index, Finder: finder, Gate: e.gate, Queue: replay.NewQueue(), Log: e.log,
		Now: e.now, Wake: e.wake, Released: func() { e.config.Refresh() }, Erase: e.eraser.eraseKeys, FinishErasure: e.eraser.finishTenant}
	e.replayer = &replayer{store: e.store, caps: e.caps, index: e.index, finder: finder, replays: e.replays, editor: e.editor, gate: e.gate,
		audit: e.audit, eraseAudit: e.eraser.auditEntry, newID: e.ids.newID, flush: e.disp.Flush, wake: e.wake, storeNow: e.storeNow, now: e.now}
}

func (e *Engine) wireSentinels() {
	challenger := &challenger{client: e.client, gate: e.gate, entropy: e.opt.Entropy, userAgent: e.opt.UserAgent, version: e.opt.Version,
		newID: e.ids.newID, now: e.now}
	e.sentinels = &sentinels{store: e.store, index: e.index, config: e.config, writer: e.writer, secrets: e.secrets, editor: e.editor,
		rotator: e.rotator, challenger: challenger, clock: e.clock, log: e.log, audit: e.audit, newID: e.ids.newID, now: e.now,
		wakeEnding: e.jobs.wakeSentinels, maxSentinels: e.opt.MaxSentinels, sentinelQueue: e.opt.SentinelQueue,
		keepSentinels: e.opt.KeepSentinels, ended: e.opt.Ended}
}

func (e *Engine) wireInboxes() {
	e.sessions = &sessions{store: e.store, config: e.config, signals: e.signals, trimmer: e.trimmer, gate: e.gate, clock: e.clock,
		idle: e.opt.SessionIdle, audit: e.audit, storeNow: e.storeNow, monotonic: e.opt.monotonic, ended: e.jobs.wakeSentinels}
	e.reader = &inboxReader{store: e.store, schedule: e.caps.Schedule, index: e.index, suspensions: e.suspensions, sessions: e.sessions,
		signals: e.signals, trimmer: e.trimmer, expressions: e.expressions, gate: e.gate, ids: e.ids, storeNow: e.storeNow, loadEndpoint: e.config.Endpoint}
}
