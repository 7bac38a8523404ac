// Package app wires a server together and takes it apart again.
//
// Guarantee: what was started is stopped in the opposite order, whatever
// failed; a first signal drains and a second one cancels; neither logs, metrics
// nor traces hold a path, a query or a secret, and none of them ever makes a
// delivery wait.
package app

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/engine/awsprovider"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/system/background"
	"github.com/surehook/surehook/internal/core/system/durable"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/server/broker/outbox"
	"github.com/surehook/surehook/internal/server/inbound"
	"github.com/surehook/surehook/internal/service/access"
)

// The files in a data directory.
const (
	StoreFile    = "surehook.db"
	KeyFile      = "master.key"
	AdminKeyFile = "admin.key" // a generated first admin key, if no terminal could show it
)

// Options of a server beyond its configuration.
type Options struct {
	Version  string
	Log      io.Writer             // where log lines go
	Text     bool                  // log as text where the configuration leaves it open
	Terminal bool                  // Notice writes to a terminal, and not to a log
	Notice   func(line string)     // says something to the person who started it
	Observe  func(t engine.Try)    // hears of every attempt as well; nil: nobody
	Environ  func() []string       // of commands that it runs; nil: os.Environ
	Engine   func(*engine.Options) // last changes, for tests; nil: none
	Relay    *Relay                // run a relay in place of the API; nil: don't

	EmailPoll       time.Duration // for tests; 0: the default
	OutboxReconnect time.Duration // likewise
}

// App is a running server.
type App struct {
	Addr        net.Addr
	ConsoleAddr net.Addr       // nil: there is no console
	AdminKey    string         // the first admin key if it was made just now
	Engine      *engine.Engine // for tests that run a job or wait for the recorder

	log    *slog.Logger
	stack  stack
	failed chan error

	// workers fetch their own work. They stop first, while the API still accepts events.
	workers       stack
	acceptsEvents bool // the API or an inbound webhook can be publishing
	stopping      atomic.Bool

	prefix   string // the path of the public URL
	listener *net.TCPListener
	tls      *tls.Config // nil: plain HTTP
	outbound outboundTLS

	emailFailure func() string // nil without email
}

// stack stops what was started, last in first out.
type stack []part

type part struct {
	name string
	stop func(context.Context) error
}

func (s *stack) push(name string, stop func(context.Context) error) {
	*s = append(*s, part{name, stop})
}

// unwind stops everything; an error of one part doesn't keep the others.
func (s *stack) unwind(ctx context.Context) error {
	var errs []error
	for _, p := range slices.Backward(*s) {
		if err := p.stop(ctx); err != nil {
			errs = append(errs, fmt.Errorf("stopping %s: %w", p.name, err))
		}
	}
	*s = nil
	return errors.Join(errs...)
}

// Start opens the store and begins to serve and to deliver.
func Start(ctx context.Context, cfg config.Config, opt Options) (_ *App, err error) {
	a := &App{failed: make(chan error, 1), prefix: cfg.PathPrefix()}
	defer func() {
		if err != nil {
			// The clean-up has its own bound: ctx may be what ended the start.
			done, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
			defer cancel()
			err = errors.Join(err, a.workers.unwind(done), a.stack.unwind(done))
		}
	}()
	RaiseHeapFloor()
	limitHeapToContainer()
	lines := newLines(opt.Log)
	a.stack.push("the log", lines.stop)
	a.log = newLogger(cfg, opt, lines)
	m := newMetrics(lines, cfg.EventClasses)
	a.hangups() // SIGHUP must not end a server that has no files to reload
	if err := a.startServerTLS(cfg); err != nil {
		return nil, err
	}

	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", cfg.Listen)
	if err != nil {
		return nil, fmt.Errorf("cannot listen on %s: %w", cfg.Listen, err)
	}
	a.Addr, a.listener = listener.Addr(), listener.(*net.TCPListener)
	a.stack.push("the listener", func(context.Context) error {
		if err := listener.Close(); !errors.Is(err, net.ErrClosed) {
			return err
		}
		return nil
	})

	if opt.Relay != nil {
		return a, a.startRelay(ctx, cfg, opt, m, listener)
	}
	e, err := a.startEngine(ctx, cfg, opt, m)
	if err != nil {
		return nil, err
	}
	if err := a.firstKey(ctx, e, cfg, opt); err != nil {
		return nil, err
	}
	return a, a.serveAPI(ctx, cfg, opt, e, m, listener)
}

// serveAPI serves everything that a server without a relay answers.
func (a *App) serveAPI(ctx context.Context, cfg config.Config, opt Options, e *engine.Engine, m *metrics, listener net.Listener) error {
	hooks, err := a.githubRoute(cfg, e)
	if err != nil {
		return err
	}
	watches := a.sentinels(ctx, cfg, opt, e, hooks != nil)
	if err := watches.Start(ctx); err != nil {
		return err
	}
	a.workers.push("watch cancellation", watches.Stop)
	login, rules, err := a.oidcLogin(cfg)
	if err != nil {
		return err
	}
	jwt, err := svixJWT(cfg)
	if err != nil {
		return err
	}
	limits := requestLimits(cfg, m)
	sources := a.trackSources(ctx, cfg, e, m)
	h := api.New(api.Options{Engine: e, SvixJWT: jwt, Rules: rules, Sentinels: watches, Logger: a.log, Version: opt.Version, MaxEventBytes: int(cfg.MaxEventBytes),
		Metrics: m.handler(), OpenMetrics: cfg.MetricsAuth == "open", Store: storeName(cfg), Portal: portalOpen(cfg), Prefix: a.prefix, Public: cfg.PublicURL, Limits: limits, Email: cfg.SMTP != nil,
		EmailFailure: a.emailFailure, Stopping: a.stopping.Load, Sources: sources, RefusedRows: outbox.NewRefusals(maxMessageBytes(cfg)), DecodeWebhook: inbound.Decode})
	a.stack.push("the API's caches", func(ctx context.Context) error {
		h.Close(ctx)
		return nil
	})
	a.reportProblems(ctx, m, h.Service().Status)
	m.watchBudgets(h.Service().Admission)
	a.runUnlessRestored(ctx, "the broker sources", func() stopFunc { return a.startBrokers(ctx, cfg, opt, h.Service().Intake, sources) })
	webhooks, err := a.inboundWebhooks(cfg, h.Service().Intake, sources.Statuses())
	if err != nil {
		return err
	}
	a.acceptsEvents = true
	if !cfg.API {
		a.serve(listener, webhooks.Before(api.PagesAlone(h)), nil)
		return nil
	}
	all, closing, err := a.withConsole(ctx, cfg, opt, e, h, limits, login)
	if err != nil {
		return err
	}
	if cfg.SvixAPI {
		all = a.withSvix(h, limits, all)
	}
	all = webhooks.Before(all)
	if hooks != nil {
		all = at(cfg.GitHubWebhookPath, hooks, all)
	}
	a.serve(listener, all, func() {
		h.EndWaits()
		if closing != nil {
			closing()
		}
	})
	return nil
}

// startEngine opens the store and starts the engine on it, with everything
// that watches it.
func (a *App) startEngine(ctx context.Context, cfg config.Config, opt Options, m *metrics) (*engine.Engine, error) {
	tracer, err := newTracer(ctx, cfg.OTLPEndpoint, opt.Version, a.log)
	if err != nil {
		return nil, err
	}
	a.stack.push("traces", tracer.stop)

	PrepareDataDir(cfg.Data)
	if cfg.Database == "" && !missing(filepath.Join(cfg.Data, StoreFile)) {
		if _, err := masterKeys(cfg, true, nil); err != nil { // before the store is touched
			return nil, err
		}
	}
	former := findFormerStore(cfg)
	store, err := a.awaitStore(ctx, cfg, m)
	if err != nil {
		return nil, err
	}
	a.stack.push("the store", func(context.Context) error { return store.Close() })
	used, err := inUse(ctx, store)
	if err != nil {
		return nil, err
	}
	if !used {
		if err := former.checkFirstUse(cfg); err != nil {
			return nil, err
		}
	}
	keys, err := masterKeys(cfg, used, opt.Notice)
	if err != nil {
		return nil, err
	}

	tell := newTeller(cfg, a.log, opt.Environ) //nolint:contextcheck // it lives as long as the app
	a.stack.push("notices", tell.stop)

	eo := engineOptions(cfg, a.Addr.String())
	eo.Store, eo.MasterKeys, eo.Version, eo.Logger = store, keys, opt.Version, a.log
	eo.Observe = observer(a.log, m, tracer, opt.Observe) //nolint:contextcheck // attempts outlive the start
	eo.Arrived, eo.Died, eo.Ended = m.arrived, m.died, m.endedBy
	eo.Notify = func(n engine.Notice) {
		m.disabled.WithLabelValues(n.Reason).Inc()
		tell.tell(n)
	}
	e, err := a.newEngine(cfg, eo, opt.Engine)
	if err != nil {
		return nil, err
	}
	a.Engine = e
	engineparts.Of(e).Serve(a.Addr.String(), sharedSettings(cfg))
	if opt.Relay != nil {
		engineparts.Of(e).SetDefaultRetain(RelayRetain)
	}
	a.addEndpointHeadroom(engineparts.Of(e).EndpointCount)
	a.stopOnStoreFailure(engineparts.Of(e).Store.Monitor())
	a.stack.push("the engine", e.Stop)
	if err := a.startEmail(ctx, cfg, e, m, opt.EmailPoll); err != nil {
		return nil, err
	}
	m.watch(e)
	if err := e.Start(ctx); err != nil {
		return nil, err
	}
	former.replace(cfg, a.log)
	return e, nil
}

// trigger lets tests run a job of the server by name, like the engine's jobs.
func (a *App) trigger(job string) background.Trigger {
	return engineparts.Of(a.Engine).Background.Runner.Trigger(job)
}

// engineOptions turns settings into the engine's.
func engineOptions(cfg config.Config, addr string) engine.Options {
	return engine.Options{AllowNetworks: cfg.AllowNetworks, AllowHTTP: cfg.AllowHTTP, OwnHosts: append(slices.Clone(cfg.OwnHosts), addr), EgressProxy: cfg.EgressProxy,
		MaxInFlight: cfg.MaxInFlight, MaxMemory: int(cfg.Memory), MaxEventBytes: int(cfg.MaxEventBytes), MaxWebhooks: cfg.MaxWebhooks, MaxSentinels: cfg.MaxSentinels, KeepSentinels: cfg.KeepSentinels, SentinelQueue: cfg.SentinelQueue,
		DefaultQuota: cfg.Quota, InboxEvents: cfg.InboxEvents, InboxBytes: cfg.InboxBytes, SessionIdle: cfg.SessionIdle, DefaultConcurrency: cfg.DefaultConcurrency,
		DefaultProfile: cfg.DefaultProfile, UserAgent: cfg.UserAgent, APIVersion: cfg.APIVersion, TextFields: cfg.TextFields, MaxTextBytes: int(cfg.TextBytes),
		APIOnly: !cfg.Deliver, CarryTrace: cfg.CarryTraceparent, Retain: cfg.Retain, AuditRetain: cfg.AuditRetain, KeyLost: cfg.KeyLost,
		AWS: awsprovider.New(), TenantDestinations: cfg.TenantDestinations}
}

// sharedSettings returns the settings that should be the same on all nodes, beyond those that the engine compares.
func sharedSettings(cfg config.Config) map[string]string {
	smtp := "not set"
	if cfg.SMTP != nil {
		smtp = "set"
	}
	hosts := strings.Join(slices.Sorted(slices.Values(cfg.OwnHosts)), ",")
	return map[string]string{"own-hosts": cmp.Or(hosts, "not set"), "smtp-url": smtp}
}

// firstKey makes the first admin key, or takes the given one.
func (a *App) firstKey(ctx context.Context, e *engine.Engine, cfg config.Config, opt Options) error {
	shown, created, err := access.EnsureAdminKey(ctx, e, cfg.AdminKey)
	if err != nil || !created || opt.Notice == nil {
		a.AdminKey = shown
		return err
	}
	if a.AdminKey = shown; shown == "" {
		opt.Notice("The first admin key is the one in SUREHOOK_ADMIN_KEY; later starts ignore that variable.")
		return nil
	}
	if opt.Terminal {
		opt.Notice("The first admin key, shown this once: " + shown)
		return nil
	}
	path := filepath.Join(cfg.Data, AdminKeyFile)
	if err := durable.Replace(path, []byte(shown+"\n")); err != nil {
		return fmt.Errorf("cannot save the first admin key; issue another with surehook recover-admin-key: %w", err)
	}
	opt.Notice("The first admin key is in " + path + ". Keep it in a safe place, and delete that file.")
	return nil
}

// Failed tells, with an error, that the server can't go on.
func (a *App) Failed() <-chan error { return a.failed }

// serve answers requests until the app stops. closing ends what would go on for
// ever; nil: nothing does.
func (a *App) serve(l net.Listener, h http.Handler, closing func()) {
	srv := &http.Server{Handler: stripOptionalPrefix(a.prefix, h), ReadHeaderTimeout: 5 * time.Second, ReadTimeout: time.Minute, WriteTimeout: 2 * time.Minute,
		IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 64 << 10, ConnContext: api.ConnContext, ConnState: api.ConnState,
		MaxHeaderValueCount: 64 << 10, // only their size limits the headers
		ErrorLog:            slog.NewLogLogger(a.log.Handler(), slog.LevelDebug)}
	if closing != nil {
		srv.RegisterOnShutdown(closing)
	}
	go func() {
		if err := srv.Serve(a.secure(api.Listener(l))); !errors.Is(err, http.ErrServerClosed) {
			a.failed <- fmt.Errorf("the API server stopped: %w", err)
		}
	}()
	a.stack.push("the API", func(ctx context.Context) error {
		// A caller that dawdles must not take the time of deliveries in flight.
		ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
		defer cancel()
		if err := srv.Shutdown(ctx); err != nil {
			return srv.Close()
		}
		return nil
	})
}
